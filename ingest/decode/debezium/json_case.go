package debezium

// Fields of a row with upper-case names, which also match lower-case columns. Avro gets the same
// from its aliases.

import (
	"bytes"
	"slices"
	"strings"
	"unicode"

	"nyala/ingest/decode"
)

// upperNames maps the upper-case form of each name that the settings use to that name. A field that
// is dropped by its own name, in part or entirely, matches no other.
func upperNames(o *decode.Options, row *decode.PathTree) map[string]string {
	names := map[string]string{}
	add := func(name string) {
		if upper := strings.ToUpper(name); decode.LowerAlias(upper) == name {
			names[upper] = name
		}
	}
	for name := range row.Inside {
		add(name)
	}
	for _, path := range o.DroppedPaths() {
		add(path[0])
	}
	for _, path := range o.DroppedPaths() {
		delete(names, path[0])
	}
	return names
}

// aliases finds the aliases of the fields of one object.
type aliases struct {
	upper  map[string]string
	object cursor // before its first member, until an upper-case field is found
	listed bool
	taken  map[string]bool // its names that are not in upper case
}

// of returns the name in the settings that a field also matches, or "".
func (a *aliases) of(name []byte) string {
	if len(a.upper) == 0 || byteAt(name, 0)-'a' < 26 || a.upper[string(name)] == "" {
		return ""
	}
	for !a.listed && a.object.next() {
		if bytes.ContainsFunc(a.object.name, unicode.IsLower) {
			if a.taken == nil {
				a.taken = map[string]bool{}
			}
			a.taken[string(a.object.name)] = true
		}
	}
	a.listed = true
	if a.taken[a.upper[string(name)]] {
		return ""
	}
	return a.upper[string(name)]
}

// withAliases sets the aliases of a row's fields, for schema evolution.
func withAliases(fields []decode.Field) []decode.Field {
	for i := range fields {
		alias := decode.LowerAlias(fields[i].Name)
		if alias != "" && !slices.ContainsFunc(fields, func(f decode.Field) bool { return f.Name == alias }) {
			fields[i].Aliases = []string{alias}
		}
	}
	return fields
}
