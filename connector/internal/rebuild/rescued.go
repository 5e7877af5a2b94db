package rebuild

// Moving rescued values into the columns that now take them.

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"nyala/connector/internal/rescued"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// mover empties one rescue column as far as it can.
type mover struct {
	column     int
	settings   *ingest.Settings // of the first connector with that column
	tree       decode.PathTree  // the columns that all those connectors read alike
	hidden     decode.Drops
	converters map[int]*rescued.Converter
	cutter     decode.Cutter

	// These describe the current row.
	open  func(column int) bool // the record has not filled the column
	moved map[int]schema.Value
}

// newMovers returns one mover for each rescue column of the connectors, which have the new schema.
func newMovers(connectors []ingest.Settings) (movers []*mover, err error) {
	for i := range connectors {
		s := &connectors[i]
		column := s.Schema.Position(s.Rescue)
		if column < 0 || slices.ContainsFunc(movers, func(m *mover) bool { return m.column == column }) {
			continue
		}
		m := &mover{column: column, settings: s, hidden: s.HiddenFields(), converters: map[int]*rescued.Converter{}}
		for k := range s.Schema.Columns {
			path := rescued.Path(&s.Options, k)
			differs := func(o ingest.Settings) bool { return o.Rescue == s.Rescue && sourceText(&o, k) != sourceText(s, k) }
			if path == nil || s.Dropped(s.Path(k)) || slices.ContainsFunc(connectors, differs) { // a row does not name its connector
				continue
			}
			for i := range path {
				path[i] = m.fold(path[i])
			}
			m.tree.Add(path, k)
			if m.converters[k], err = rescued.NewConverter(&s.Options, k); err != nil {
				return nil, err
			}
		}
		movers = append(movers, m)
	}
	return movers, nil
}

func (m *mover) fold(name string) string {
	if rescued.IgnoresCase(&m.settings.Options) {
		return strings.ToLower(name)
	}
	return name
}

// move adds to moved the values that columns take from a cell, and what remains of the cell. That lacks
// the fields that are now dropped or hashed.
func (m *mover) move(cell schema.Value, open func(column int) bool, moved map[int]schema.Value) {
	m.open, m.moved = open, moved
	rest := map[string]json.RawMessage{}
	for _, f := range rescued.Fields(cell) {
		node, drops, dropped, value := &m.tree, m.hidden, false, f.Value
		for _, name := range f.Path {
			if node != nil {
				node = node.Inside[m.fold(name)]
			}
			if !dropped {
				drops, dropped = drops.Below(name, []string{m.fold(name)})
			}
		}
		for _, path := range drops {
			if m.settings.Dropped(slices.Concat(f.Path, path)) { // a hashed column must see its field first
				value = m.cutter.Without(nil, value, path)
			}
		}
		if node != nil && f.Plain {
			value = m.take(node, value)
		}
		for i := 0; i < len(drops) && value != nil; i++ {
			value = m.cutter.Without(nil, value, drops[i])
		}
		if value != nil && !dropped {
			rest[f.Key] = value
		}
	}
	moved[m.column] = batch.ObjectOf(rest)
}

// take offers a value to the columns at a path and below it. It returns what none has taken, or nil.
func (m *mover) take(node *decode.PathTree, value []byte) []byte {
	taken, fitsAll := false, true
	for _, column := range node.Columns {
		v, fits := m.converters[column].Convert(value)
		if c := &m.settings.Schema.Columns[column]; fits && !v.Null && slices.Contains(m.settings.Hashed, c.Name) {
			v.Bytes = m.settings.Transforms.Secret.Hash(c.Type.Kind, v.Bytes)
		}
		if fits && m.open(column) {
			m.moved[column], taken = v, true
		}
		fitsAll = fitsAll && fits
	}
	if object := rescued.Object(value); node.Inside != nil && object != nil && object[0] == '{' {
		members, before := batch.Members(schema.Value{Bytes: object}), len(m.moved)
		for _, name := range slices.Sorted(maps.Keys(members)) {
			if inner := node.Inside[m.fold(name)]; inner != nil {
				if members[name] = m.take(inner, members[name]); members[name] == nil {
					delete(members, name)
				}
			}
		}
		if len(m.moved) > before {
			value = batch.ObjectOf(members).Bytes
		}
	}
	if taken && fitsAll {
		return nil
	}
	return value
}

// moveRescued returns the values that a row's rescued ones change, by column of the new table.
func (c *converter) moveRescued(b *batch.Batch, row int) (moved map[int]schema.Value) {
	for _, m := range c.movers {
		p := c.positions[m.column]
		if p < 0 || b.Columns[p].Type.Kind != schema.JSON || b.Columns[p].IsNull(row) {
			continue
		}
		if moved == nil {
			moved = map[int]schema.Value{}
		}
		m.move(b.Columns[p].Value(row), func(column int) bool {
			p := c.positions[column]
			if p < 0 || b.Columns[p].IsNull(row) {
				return true
			}
			was := &c.old.Columns[p] // the rows from before it was added have its first default
			return was.Since != 0 && was.Initial() != nil && schema.Compare(was.Type, *was.Initial(), b.Columns[p].Value(row)) == 0
		}, moved)
	}
	return moved
}
