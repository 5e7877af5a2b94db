package transform

// Columns that store a hash instead of their value, and the other columns that would reveal it.

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"slices"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// TableHash is a column that another connector of the table hashes.
type TableHash struct {
	Column string
	Field  string // that connector's path for it; empty: it has none in fields
	Secret Secret
}

// hasher replaces values with their HMAC-SHA256. A hash without a secret would hide nothing: an
// attacker can try all telephone numbers.
//
// It works on finished rows, so it covers every format and direct writes, and the filter still sees
// the clear values. copies.go finds the other columns that have a hashed field.
type hasher struct {
	table   *schema.Schema
	columns []hiding
	cutter  decode.Cutter
	sum     [sha256.Size]byte
	digits  [2 * sha256.Size]byte
}

// hiding is what happens to the values of one column. With neither mac nor inside, they become null.
type hiding struct {
	column int
	mac    hash.Hash
	// keepsHashes means that the writer has not asked for hashing, so it may send what the table stores.
	keepsHashes bool
	inside      decode.Drops // the hashed fields to remove from the value
}

func (s Secret) newMAC() hash.Hash { return hmac.New(sha256.New, []byte(s)) }

func takesHash(c *schema.Column) bool {
	return c.Type.Kind == schema.String || c.Type.Kind == schema.Binary
}

// newHasher returns nil if nothing is hashed. It sets Hashed and HashedFields in o.
func newHasher(t Options, o *decode.Options) (*hasher, error) {
	var all []TableHash
	for _, name := range t.Hash {
		all = append(all, TableHash{Column: name, Secret: t.Secret})
	}

	// If the connector and the table both hash a column, the connector's entry comes first and
	// wins.
	h := &hasher{table: o.Schema}
	var sources []hashedSource
	for i, each := range append(all, t.TableHashes...) {
		column := h.table.Position(each.Column)
		if column < 0 || !takesHash(&h.table.Columns[column]) {
			return nil, fmt.Errorf("transform: hash_columns: the table has no column %q of type string or binary", each.Column)
		}
		how := hiding{column: column, mac: each.Secret.newMAC(), keepsHashes: i >= len(t.Hash)}
		if h.hidingOf(column) == nil {
			h.columns = append(h.columns, how)
			sources = append(sources, hashedSource{hiding: how, path: o.Path(column), added: o.Add[each.Column]})
		}
		if each.Field != "" && !mapsField(o, each.Field) {
			sources = append(sources, hashedSource{hiding: how, path: decode.SplitPath(each.Field)})
		}
	}
	if h.columns == nil {
		return nil, nil
	}

	// Other columns may hold a copy of a hashed field, which would reveal it.
	h.addCopies(sources, o)
	h.hidePromoted()

	o.Hashed = nil
	for _, how := range h.columns {
		if how.inside == nil {
			o.Hashed = append(o.Hashed, h.table.Columns[how.column].Name)
		}
	}
	return h, nil
}

// hidingOf returns nil for a column that is stored as it is. h may be nil.
func (h *hasher) hidingOf(column int) *hiding {
	for i := 0; h != nil && i < len(h.columns); i++ {
		if h.columns[i].column == column {
			return &h.columns[i]
		}
	}
	return nil
}

// apply hides the values of the last row, except those that shared has hidden already.
func (h *hasher) apply(op batch.Op, rows *batch.Builder, shared *common) {
	for i := range h.columns {
		how := &h.columns[i]
		k := &rows.Columns[how.column]
		if v, kept := last(k); !kept && !shared.has(how.column) {
			replace(k, h.hide(how, op, v))
		}
	}
}

// hide returns what a column stores for a value. how may be nil. The result is valid until the next call.
func (h *hasher) hide(how *hiding, op batch.Op, v schema.Value) schema.Value {
	if how == nil || v.Null {
		return v
	}
	c := &h.table.Columns[how.column]
	switch {
	case how.inside != nil:
		return schema.Value{Bytes: h.appendWithout(nil, c, v.Bytes, how.inside)}
	case how.mac == nil:
		return schema.Null
	case op == batch.Delete && len(v.Bytes) == 0 && !slices.Contains(h.table.Key, how.column):
		return v // a delete has empty values outside its key, except in added columns
	case how.keepsHashes && isHash(c.Type.Kind, v.Bytes):
		return v
	}
	return schema.Value{Bytes: h.hash(how.mac, c.Type.Kind, v.Bytes)}
}

func (h *hasher) hash(mac hash.Hash, kind schema.Kind, value []byte) []byte {
	mac.Reset()
	mac.Write(value)
	sum := mac.Sum(h.sum[:0])
	if kind == schema.String {
		return hex.AppendEncode(h.digits[:0], sum)
	}
	return sum
}

// isHash reports whether a value has the form of a stored hash. Fewer than one in 10^13 binary hashes
// is printable ASCII, but many addresses have 32 such characters.
func isHash(kind schema.Kind, value []byte) bool {
	if kind == schema.String {
		return len(value) == 2*sha256.Size && len(bytes.Trim(value, "0123456789abcdef")) == 0
	}
	return len(value) == sha256.Size && slices.ContainsFunc(value, func(c byte) bool { return c < ' ' || c > '~' })
}

// Hash returns what a hashed column of that kind stores for a value.
func (s Secret) Hash(kind schema.Kind, value []byte) []byte {
	return new(hasher).hash(s.newMAC(), kind, value)
}

// HashedColumns returns the columns of a table in which a connector stores hashes, including copies.
func (t Options) HashedColumns(o decode.Options, table *schema.Schema) []string {
	o.Schema = table
	if _, err := newHasher(t, &o); err != nil { // the settings are for an earlier schema
		return t.Hash
	}
	return o.Hashed
}

// Hider returns the function that gives a record's value the form in which its column stores it. It
// sets Hashed and HashedFields in o. The function is not safe for concurrent use.
func (t Options) Hider(o *decode.Options) (func(column int, v schema.Value) schema.Value, error) {
	h, err := newHasher(t, o)
	return func(column int, v schema.Value) schema.Value {
		v = h.hide(h.hidingOf(column), batch.Upsert, v)
		v.Bytes = bytes.Clone(v.Bytes)
		return v
	}, err
}

// HashRows applies a connector's hashing to rows of o.Schema that it has not decoded. It is idempotent,
// because a value that has the form of a hash is kept.
func (t Options) HashRows(o decode.Options, op batch.Op, rows *batch.Builder) error {
	h, err := newHasher(t, &o)
	if h == nil {
		return err
	}
	for _, how := range h.columns {
		how.keepsHashes = true
		values := rows.Columns[how.column].View()
		hidden := &batch.NewBuilder(h.table.Columns[how.column:][:1], values.Rows).Columns[0]
		for row := range values.Rows {
			if values.IsKept(row) {
				hidden.AppendValue(values.Value(row))
				hidden.KeepLast()
			} else {
				hidden.AppendValue(h.hide(&how, op, values.Value(row)))
			}
		}
		rows.Columns[how.column] = *hidden
	}
	return nil
}
