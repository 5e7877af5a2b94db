package avro

// Keys: which row a tombstone names, and columns that take the key.

import (
	"slices"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// keyPlan is what is compiled of a schema of keys.
type keyPlan struct {
	tombstone *Plan
	added     map[int]*Plan // by column
}

func (d *Decoder) compileKey(s *decode.WriterSchema) (*keyPlan, error) {
	t, err := Parse(s)
	if err != nil {
		return nil, err
	}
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
			return d.addedPath(inner, &c)
		})
	}
	return p, nil
}

// tombstonePath is where a key of a type has a column of the primary key. A field of another name is
// never taken for it: a guess would delete another row.
func (d *Decoder) tombstonePath(t *Type, column int) []string {
	path, name := d.Options.Path(column), d.Options.Schema.Columns[column].Name
	switch {
	case path == nil || !slices.Contains(d.key, column):
		return nil
	case t.isScalar() && len(d.key) == 1:
		return []string{}
	case !d.hasField(t, path[0]) && d.hasField(t, name):
		return []string{name}
	}
	return path
}

// addedPath is what a column takes of a key of a type: the field of its name, the only field, or all.
func (d *Decoder) addedPath(t *Type, c *schema.Column) []string {
	switch {
	case t.isScalar() || c.Type.Kind == schema.JSON:
	case d.hasField(t, c.Name):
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
		return d.KeyBy(d.textKeys, key) // many topics of Avro have keys of plain text
	}
	p, frame, reason := d.keys.For(key)
	if reason == "" && d.readAll(p.tombstone, key, frame.At) != "" {
		return decode.BadKey
	}
	return reason
}

// isBareUUID tells whether the key is the 16 bytes of a UUID, of which the first may be a zero. With
// a schema's id in front it would be longer.
func (d *Decoder) isBareUUID(key []byte) bool {
	return len(key) == 16 && len(d.key) == 1 && d.Columns[d.key[0]].Type.Kind == schema.UUID
}

// keyColumn is decode.Row.KeyColumn. A binary column takes the key's bytes as they are.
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
