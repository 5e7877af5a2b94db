package verify

// Tables with qualifier columns: a family delete counts as a delete of each key with its row key.
//
// The first half of such a table's key hashes covers only the row key, and a family delete has zero
// as the second half. So it is in the bucket of the keys that it covers, and sorts just before them.

import (
	"bytes"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// familyKey returns the key of the family deletes that cover a key.
func familyKey(key [2]uint64) [2]uint64 { return [2]uint64{key[0], 0} }

func deletesFamily(s *schema.Schema, b *batch.Batch, row int) bool {
	return s.Qualifiers > 0 && batch.FamilyDelete(b.Columns[s.CellVersionsColumn()].Value(row)) != batch.NoVersion
}

// affects reports whether a record of b, whose keys are in x.keys, writes or deletes a key.
func (x *hasher) affects(b *batch.Batch, row int, key []byte) bool {
	own := x.keys.At(row)
	return bytes.Equal(own, key) || deletesFamily(x.table, b, row) && bytes.HasPrefix(key, x.table.RowKey(own))
}

// withFamilyDeletes wraps a function that visits the digests of each key in order. It adds the family
// deletes to the keys that they cover.
func withFamilyDeletes(visit func([]digest) error) func([]digest) error {
	var deletes, all []digest
	return func(list []digest) error {
		key := list[0].key
		if key == familyKey(key) {
			deletes = appendLasting(deletes[:0], list)
			return nil
		}
		if len(deletes) == 0 || deletes[0].key != familyKey(key) {
			return visit(list)
		}
		all = append(all[:0], list...)
		for _, d := range deletes {
			d.key = key
			all = append(all, d)
		}
		sortDigests(all)
		return visit(all)
	}
}

// appendLasting appends the deletes, except those that a later one of their source covers.
func appendLasting(out, deletes []digest) []digest {
	var later digest // the highest applied one
	for _, d := range slices.Backward(deletes) {
		if d.source == later.source && d.version <= later.version {
			continue
		}
		out = append(out, d)
		if !d.open {
			later = d
		}
	}
	return out
}
