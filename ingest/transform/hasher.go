package transform

// Columns that store a hash instead of their value.

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// hasher replaces values with their HMAC-SHA256. A hash without a secret would hide nothing: an
// attacker can try all telephone numbers.
type hasher struct {
	columns []int
	key     []int // the table's primary key
	mac     hash.Hash
	sum     [sha256.Size]byte
	digits  [2 * sha256.Size]byte
}

func newHasher(t Options, s *schema.Schema) (*hasher, error) {
	h := &hasher{key: s.Key, mac: hmac.New(sha256.New, []byte(t.Secret))}
	for _, name := range t.Hash {
		column := s.Position(name)
		if column < 0 || s.Columns[column].Type.Kind != schema.String && s.Columns[column].Type.Kind != schema.Binary {
			return nil, fmt.Errorf("transform: hash_columns: the table has no column %q of type string or binary", name)
		}
		h.columns = append(h.columns, column)
	}
	return h, nil
}

// apply hashes the columns of the last row. Null stays null.
func (h *hasher) apply(op batch.Op, rows *batch.Builder) {
	for _, column := range h.columns {
		k := &rows.Columns[column]
		v, kept := last(k)
		// A delete has empty values outside its key, except in added columns.
		if v.Null || kept || op == batch.Delete && len(v.Bytes) == 0 && !slices.Contains(h.key, column) {
			continue
		}
		replace(k, schema.Value{Bytes: h.hash(k.Type.Kind, v.Bytes)})
	}
}

// hash returns what a column of that kind stores for a value. The result is valid until the next
// call.
func (h *hasher) hash(kind schema.Kind, value []byte) []byte {
	h.mac.Reset()
	h.mac.Write(value)
	sum := h.mac.Sum(h.sum[:0])
	if kind == schema.String {
		return hex.AppendEncode(h.digits[:0], sum)
	}
	return sum
}

// Hash returns what a hashed column of that kind stores for a value.
func (s Secret) Hash(kind schema.Kind, value []byte) []byte {
	return (&hasher{mac: hmac.New(sha256.New, []byte(s))}).hash(kind, value)
}
