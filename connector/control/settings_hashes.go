package control

// Hashing belongs to a table's column: what one connector hashes, all others of the table hash too.

import (
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/catalog"
)

// tableHash is transform.TableHash, as the catalog stores it.
type tableHash struct {
	Column string `json:"column"`
	Field  string `json:"field,omitempty"`
	Secret []byte `json:"hash_secret"` // dumps and backups find it by this name
}

// tableHashes lists what the other connectors of k's table hash, unless k does the same. They are in
// the order of their names, and the first secret of a column counts.
func tableHashes(k configs.Connector, all []configs.Connector) (hashes []tableHash) {
	var others []*configs.Connector
	for i := range all {
		if all[i].Table == k.Table && all[i].Name != k.Name {
			others = append(others, &all[i])
		}
	}
	slices.SortFunc(others, func(a, b *configs.Connector) int { return strings.Compare(a.Name, b.Name) })
	for _, other := range others {
		for _, column := range slices.Sorted(slices.Values(other.HashColumns)) {
			if field := fieldOf(other, column); field != fieldOf(&k, column) || !slices.Contains(k.HashColumns, column) {
				hashes = append(hashes, tableHash{column, field, []byte(other.HashSecret.Reveal())})
			}
		}
	}
	return hashes
}

// fieldOf returns a column's path in a connector's fields, or "".
func fieldOf(k *configs.Connector, column string) string {
	if i := slices.IndexFunc(k.Fields, func(f configs.Field) bool { return f.Column == column }); i >= 0 {
		return k.Fields[i].Path
	}
	return ""
}

// MayHash reports whether stored settings may have hash_columns. It is much faster than parsing them.
func MayHash(settings string) bool { return catalog.MayHash(settings) }
