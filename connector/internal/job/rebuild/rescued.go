package rebuild

// Moving rescued values into the columns that now take them.

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"nyala/connector/catalog"
	"nyala/connector/internal/job/rescued"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// mover empties one rescue column as far as it can.
type mover struct {
	column   int
	settings *ingest.Settings // of the first connector with that column
	tree     decode.PathTree  // the columns that all those connectors read alike
	hidden   decode.Drops
	removes  bool            // the hidden fields leave the cell
	targets  map[int]*target // by column; nil for one whose values stay for a later rebuild
	remover  decode.Cutter
	hide     func(column int, v schema.Value) schema.Value // hashes as the connector does

	// These describe the current row.
	row   oldRow
	rest  map[string]json.RawMessage // what stays in the cell
	moved map[int]schema.Value
}

// target is a column that takes rescued values.
type target struct {
	catalog.RescuedMove
	converter *rescued.Converter
}

// newMovers returns one mover for each rescue column of the connectors, which have the new schema.
func newMovers(connectors []ingest.Settings, moves *catalog.RescuedMoves) (movers []*mover, err error) {
	for i := 0; i < len(connectors) && len(moves.Moved) > 0; i++ {
		s := &connectors[i]
		column := s.Schema.Position(s.Rescue)
		if column < 0 || slices.ContainsFunc(movers, func(m *mover) bool { return m.column == column }) {
			continue
		}
		hide, err := s.Transforms.Hider(&s.Options)
		if err != nil {
			return nil, err
		}
		m := &mover{column: column, settings: s, hide: hide, hidden: s.HiddenDrops(), targets: map[int]*target{}}
		for n, move := range slices.Concat(moves.Moved, moves.Unmoved) {
			if err := m.add(move, n < len(moves.Moved), connectors); err != nil {
				return nil, err
			}
		}
		movers = append(movers, m)
	}
	return movers, nil
}

// add adds a column whose values move now, or must stay for later.
func (m *mover) add(move catalog.RescuedMove, now bool, connectors []ingest.Settings) error {
	s := m.settings
	column := s.Schema.PositionOf(move.Column)
	if column == m.column {
		m.removes = now
	}
	path := s.RescuedPath(column)
	differs := func(o ingest.Settings) bool {
		return o.Rescue == s.Rescue && sourceText(&o, column) != sourceText(s, column)
	}
	if path == nil || s.Dropped(s.Path(column)) || slices.ContainsFunc(connectors, differs) { // a row does not name its connector
		return nil
	}
	for i := range path {
		path[i] = m.fold(path[i])
	}
	m.tree.Add(path, column)
	if !now { // even if it is hashed
		m.hidden = slices.DeleteFunc(m.hidden, func(hidden []string) bool { return slices.Equal(hidden, s.Path(column)) })
		return nil
	}
	converter, err := rescued.NewConverter(&s.Options, column)
	converter.WallClock, m.targets[column] = move.WallClock, &target{move, converter}
	return err
}

// everyMove returns the moves of a rebuild that began before data format 8.
func everyMove(old *schema.Schema, r *catalog.BeginRebuild) *catalog.RescuedMoves {
	moves := &catalog.RescuedMoves{}
	for i, source := range r.Sources {
		m, _ := new(catalog.Table).MoveInto(cmp.Or(old.ByID(source.Column), &schema.Column{}))
		m.Column = r.Spec.Schema.Columns[i].ID
		moves.Moved = append(moves.Moved, m)
	}
	return moves
}

func (m *mover) fold(name string) string {
	if m.settings.IgnoresCase() {
		return strings.ToLower(name)
	}
	return name
}

// move adds to moved the values that columns take from a cell, and what remains of the cell if
// that differs.
func (m *mover) move(cell schema.Value, row oldRow, moved map[int]schema.Value) {
	before := batch.Members(cell)
	m.row, m.moved, m.rest = row, moved, maps.Clone(before)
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
		if node != nil && len(f.Steps) == len(f.Path) {
			f.Value = m.take(node, f.Value)
		}
		if f.Value == nil || dropped && m.removes {
			delete(m.rest, f.Key)
			continue
		}
		m.rest[f.Key] = f.Value
		f.Value = m.without(f.Value, drops)
		if m.removes {
			m.rest[f.Key] = f.Value
		}
		if m.targets[nested] != nil && f.Steps != nil && !dropped {
			f.Steps = f.Steps[depth:]
			inside[nested] = append(inside[nested], f)
		}
	}
	for _, column := range slices.Sorted(maps.Keys(inside)) {
		m.takeInside(column, inside[column])
	}
	if !maps.EqualFunc(before, m.rest, slices.Equal) {
		moved[m.column] = batch.ObjectOf(m.rest)
	}
}

func (m *mover) without(value []byte, drops decode.Drops) []byte {
	for _, path := range drops {
		value = m.remover.Without(nil, value, path)
	}
	return value
}

// takeInside offers a nested column the fields that its structs lacked.
func (m *mover) takeInside(column int, fields []rescued.Field) {
	was, value := m.row.cell(column)
	if was == nil || value.Null || !was.Type.Nested() {
		return
	}
	text, placed := rescued.Graft(was.AppendRecordJSON(nil, value), fields)
	v, rest, fits := m.targets[column].converter.Convert(text)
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
		to := m.targets[column]
		if to == nil {
			fitsAll = false
			continue
		}
		v, rest, fits := to.converter.Convert(m.without(value, m.hidden.Inside(m.settings.Path(column))))
		v = m.hide(column, v)
		if was, own := m.row.cell(column); fits && (was == nil || to.Replaces(was.Type, own)) {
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
