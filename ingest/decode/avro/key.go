package avro

// Keys: the row that a tombstone deletes, and columns that are filled from the key.

import (
	"slices"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// keyPlan is a compiled key schema.
type keyPlan struct {
	tombstone *Plan
	added     map[int]*Plan // by column
}

func (d *Decoder) compileKey(s *decode.WriterSchema) (*keyPlan, error) {
	t, err := Parse(s)
	if err != nil {
		return nil, err
	}
	d.given[decode.OfKey] = t
	inner, _ := t.withoutNull()
	p := &keyPlan{added: map[int]*Plan{}}
	p.tombstone = d.bindPaths(t, false, nil, func(column int) []string { return d.tombstonePath(inner, column) })
	for i, c := range d.Options.Schema.Columns {
		if d.Options.Add[c.Name] != "key" {
			continue
		}
		p.added[i] = d.bindPaths(t, false, nil, func(column int) []string {
			if column != i {
				return nil
			}
			return addedPath(inner, &c)
		})
	}
	return p, nil
}

// tombstonePath returns the path of a primary key column in a key of type t. It never uses a field
// with another name: a guess could delete the wrong row.
func (d *Decoder) tombstonePath(t *Type, column int) []string {
	path := d.Options.Path(column)
	name := d.Options.Schema.Columns[column].Name
	switch {
	case path == nil || !slices.Contains(d.key, column):
		return nil
	case t.isScalar() && len(d.key) == 1:
		return []string{}
	case !t.hasField(path[0]) && t.hasField(name):
		return []string{name}
	}
	return path
}

// addedPath returns the part of a key of type t that fills a column: the field with its name, the
// only field, or the entire key.
func addedPath(t *Type, c *schema.Column) []string {
	switch {
	case t.isScalar() || c.Type.Kind == schema.JSON || c.Type.Nested():
	case t.hasField(c.Name):
		return []string{c.Name}
	case len(t.Fields) == 1:
		return []string{t.Fields[0].Name}
	}
	return []string{}
}

// Key implements decode.Format.
func (d *Decoder) Key(key []byte) decode.Reason {
	d.fields = nil
	if len(d.key) == 0 {
		return "" // all its columns are added
	}
	if key == nil || !d.keys.Framed(key) || d.isBareUUID(key) {
		return d.KeyBy(d.textKeys, key) // many Avro topics have plain text keys
	}
	p, frame, reason := d.keys.For(key)
	if reason == "" && d.readAll(p.tombstone, key, frame.At) != "" {
		return decode.BadKey
	}
	return reason
}

// isBareUUID reports whether the key is a 16-byte UUID, whose first byte may be zero. With a schema
// id prefix it would be longer.
func (d *Decoder) isBareUUID(key []byte) bool {
	return len(key) == 16 && len(d.key) == 1 && d.Columns[d.key[0]].Type.Kind == schema.UUID
}

// keyColumn implements decode.Row.KeyColumn. A binary column takes the key's bytes unchanged.
func (d *Decoder) keyColumn(column int, key []byte) decode.Reason {
	if d.Columns[column].Type.Kind == schema.Binary || !d.keys.Framed(key) {
		return d.KeyColumnBy(d.textKeys, column, key)
	}
	p, frame, reason := d.keys.For(key)
	if reason != "" {
		return reason
	}
	return d.readAll(p.added[column], key, frame.At)
}
