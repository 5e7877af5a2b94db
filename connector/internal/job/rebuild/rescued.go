package rebuild

// Moving rescued values into the columns that now take them.

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"nyala/connector/internal/job/rescued"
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
	remover    decode.Cutter

	// These describe the current row.
	row   oldRow
	rest  map[string]json.RawMessage // what stays in the cell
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
func (m *mover) move(cell schema.Value, row oldRow, moved map[int]schema.Value) {
	m.row, m.moved, m.rest = row, moved, map[string]json.RawMessage{}
	inside := map[int][]rescued.Field{} // by nested column
	for _, f := range rescued.Fields(cell) {
		node, drops, dropped, nested, depth := &m.tree, m.hidden, false, -1, 0
		for i, name := range f.Path {
			if node != nil && len(node.Columns) > 0 && m.settings.Schema.Columns[node.Columns[0]].Type.Nested() {
				nested, depth = node.Columns[0], i
			}
			if node != nil {
				node = node.Inside[m.fold(name)]
			}
			if !dropped {
				drops, dropped = drops.Below(name, []string{m.fold(name)})
			}
		}
		for _, path := range drops {
			if m.settings.Dropped(slices.Concat(f.Path, path)) { // a hashed column must see its field first
				f.Value = m.remover.Without(nil, f.Value, path)
			}
		}
		if node != nil && len(f.Steps) == len(f.Path) {
			f.Value = m.take(node, f.Value)
		}
		for i := 0; i < len(drops) && f.Value != nil; i++ {
			f.Value = m.remover.Without(nil, f.Value, drops[i])
		}
		if f.Value == nil || dropped {
			continue
		}
		m.rest[f.Key] = f.Value
		if nested >= 0 && f.Steps != nil {
			f.Steps = f.Steps[depth:]
			inside[nested] = append(inside[nested], f)
		}
	}
	for column, fields := range inside {
		m.takeInside(column, fields)
	}
	moved[m.column] = batch.ObjectOf(m.rest)
}

// takeInside offers a nested column the fields that its structs lacked.
func (m *mover) takeInside(column int, fields []rescued.Field) {
	was, value := m.row.cell(column)
	if was == nil || value.Null || !was.Type.Nested() {
		return
	}
	text, placed := rescued.Graft(was.AppendRecordJSON(nil, value), fields)
	v, rest, fits := m.converters[column].Convert(text)
	if !fits || !placed {
		return
	}
	m.moved[column] = v
	offered := map[string]bool{}
	for _, f := range fields {
		offered[f.Key] = true
		delete(m.rest, f.Key)
	}
	for suffix, value := range rest {
		key := decode.JoinPath(m.settings.Path(column)) + suffix
		if offered[key] || slices.ContainsFunc(slices.Collect(batch.PathsAbove(key)), func(above string) bool { return offered[above] }) {
			m.rest[key] = value // any other is a field that the rebuild drops
		}
	}
}

// take offers a value to the columns at a path and below it. It returns what none has taken, or nil.
func (m *mover) take(node *decode.PathTree, value []byte) []byte {
	taken, fitsAll := false, true
	for _, column := range node.Columns {
		v, rest, fits := m.converters[column].Convert(value)
		if c := &m.settings.Schema.Columns[column]; fits && !v.Null && slices.Contains(m.settings.Hashed, c.Name) {
			v.Bytes = m.settings.Transforms.Secret.Hash(c.Type.Kind, v.Bytes)
		}
		if fits && m.row.isEmpty(column) {
			m.moved[column], taken = v, true
			for suffix, value := range rest {
				m.rest[decode.JoinPath(m.settings.Path(column))+suffix] = value
			}
		}
		fitsAll = fitsAll && fits
	}
	if object := rescued.Object(value); node.Inside != nil && object != nil && object[0] == '{' {
		members, before := batch.Members(schema.Value{Bytes: object}), len(m.moved)
		for _, name := range slices.Sorted(maps.Keys(members)) {
			if inner := node.Inside[m.fold(name)]; inner != nil {
				members[name] = m.take(inner, members[name])
				if members[name] == nil {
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

// oldRow is a row of the old table, whose columns are selected by their positions in the new one.
type oldRow struct {
	*converter
	batch *batch.Batch
	row   int
}

// cell returns nil and null for a new column.
func (r oldRow) cell(column int) (*schema.Column, schema.Value) {
	if p := r.positions[column]; p >= 0 {
		return &r.old.Columns[p], r.batch.Columns[p].Value(r.row)
	}
	return nil, schema.Null
}

// isEmpty reports whether no record has filled a column. Rows from before it was added have its first default.
func (r oldRow) isEmpty(column int) bool {
	was, v := r.cell(column)
	return v.Null || was.Since != 0 && was.Initial() != nil && schema.Compare(was.Type, *was.Initial(), v) == 0
}

// moveRescued returns the values that the row's rescued ones change, by column.
func (r oldRow) moveRescued() (moved map[int]schema.Value) {
	for _, m := range r.movers {
		if was, cell := r.cell(m.column); !cell.Null && was.Type.Kind == schema.JSON {
			if moved == nil {
				moved = map[int]schema.Value{}
			}
			m.move(cell, r, moved)
		}
	}
	return moved
}
