package erase

// Rows that a purge selects by their rescued values.

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"nyala/connector/catalog"
	"nyala/connector/internal/job/rescued"
	"nyala/connector/read/query"
	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/where"
)

// rescueMatcher decides as matcher does for dead letters. A row matches if it would with the values that
// were rescued of the condition's columns. Other text in their fields selects it only if that is too
// long to occur by chance.
type rescueMatcher struct {
	plan                   *query.Plan
	cells                  []int // the positions of the rescue columns
	readers                []rescueReader
	contains, values, long search
	doubtful               *atomic.Bool // set if a row stays although its cell has the values
	mu                     sync.Mutex   // for the converters
}

// rescueReader is one way in which a connector reads, or once read, a column of the condition.
type rescueReader struct {
	column    int
	path      []string
	converter *rescued.Converter
}

// selectRows is selectFrom for the rows of the request. In a purge it includes those with rescued values.
func (r *run) selectRows(view *catalog.Snapshot, table string, contains search) (*selection, error) {
	s, err := r.selectFrom(view, table, r.Where, nil)
	if err != nil || !r.Purge {
		return s, err
	}
	m := &rescueMatcher{plan: s.plan, contains: contains, doubtful: &r.doubtful}
	m.values, m.long = searchesOf(s.plan)
	m.learn(settingsOf(view, s.table))
	if m.cells == nil || m.readers == nil && contains == nil {
		return s, nil
	}
	wider := "(" + strings.Join(r.Where, ") and (") + ")"
	for _, cell := range m.cells {
		wider += " or " + where.Text(&rowset.Predicate{Column: s.plan.Schema.Columns[cell].ID, Op: rowset.IsNotNull}, s.plan.Schema)
	}
	if s, err = r.selectFrom(view, table, []string{wider}, m.matches); err == nil {
		s.requested, s.fits = m.plan, m.fits
	}
	return s, err
}

// learn finds the rescue columns, and the paths of the condition's columns. A key is never rescued.
func (m *rescueMatcher) learn(all []connectorSettings) {
	s := m.plan.Schema
	for _, k := range all {
		cell := slices.IndexFunc(s.Columns, func(c schema.Column) bool { return c.WasNamed(k.Rescue) && c.Type.Kind == schema.JSON })
		if cell >= 0 && !slices.Contains(m.cells, cell) {
			m.cells = append(m.cells, cell)
		}
	}
	for _, id := range m.plan.Condition().Columns() {
		column := s.PositionOf(id)
		for _, k := range all {
			k.Schema = s
			reader := rescueReader{column: column, path: rescued.Path(&k.Options, column)}
			known := func(o rescueReader) bool { return o.column == column && slices.Equal(o.path, reader.path) }
			if reader.path == nil || slices.Contains(s.Key, column) || slices.ContainsFunc(m.readers, known) {
				continue
			}
			var err error
			if reader.converter, err = rescued.NewConverter(&k.Options, column); err == nil { // it fails only for a zone of a newer release
				m.readers = append(m.readers, reader)
			}
		}
	}
}

func (m *rescueMatcher) matches(b *batch.Batch, row int) bool {
	values := make([]schema.Value, len(m.plan.Schema.Columns))
	for i, c := range m.plan.Schema.Columns {
		values[i] = b.Column(c.ID).Value(row)
	}
	return m.fits(values)
}

// fits reports whether a row is selected. It may change the row.
func (m *rescueMatcher) fits(row []schema.Value) bool {
	if m.plan.Condition().Fits(m.plan.Schema, row) {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var all, related record
	options, rescuedOf := map[int][]schema.Value{}, map[int]bool{}
	inside := make([][]rescued.Field, len(m.readers))
	for _, cell := range m.cells {
		for _, f := range rescued.Fields(row[cell]) {
			all = append(all, f.Value)
			for i, r := range m.readers {
				n := min(len(r.path), len(f.Path))
				if !slices.EqualFunc(r.path[:n], f.Path[:n], strings.EqualFold) {
					continue
				}
				if len(f.Steps) > len(r.path) {
					inside[i] = append(inside[i], rescued.Field{Steps: f.Steps[n:], Value: f.Value})
				}
				r.visit(f.Value, r.path[n:], func(value []byte, exact bool) {
					related, rescuedOf[r.column] = append(related, value), true
					if v, _, ok := r.converter.Convert(value); ok && !v.Null && exact && len(f.Path) == n {
						options[r.column] = append(options[r.column], v)
					}
				})
			}
		}
	}
	for i, r := range m.readers {
		if c := &m.plan.Schema.Columns[r.column]; inside[i] != nil && c.Type.Nested() && !row[r.column].Null {
			options[r.column] = append(options[r.column], m.withRescued(&r, c.AppendRecordJSON(nil, row[r.column]), inside[i])...)
		}
	}
	all, related = recordOf(nil, all...), recordOf(nil, related...)
	possible := m.plan.Condition().MayFit(m.plan.Schema, row, func(column int) bool { return !rescuedOf[column] })
	if all.has(m.contains) || possible && related.has(m.long) || m.fitsWith(row, options) {
		return true
	}
	if possible && related.has(m.values) || all.has(m.long) {
		m.doubtful.Store(true)
	}
	return false
}

// withRescued returns a nested column's cell with the values that were rescued from inside it: as
// they are, and with each array replaced by its first element that has a value of the condition. A
// cell for each value would take quadratic time.
func (m *rescueMatcher) withRescued(r *rescueReader, cell []byte, fields []rescued.Field) (cells []schema.Value) {
	elements := slices.Clone(fields)
	for i, f := range fields {
		for e := decode.MembersOf(f.Value); f.Value[0] == '[' && e.Next(); {
			if recordOf(nil, e.Value).has(m.values) {
				elements[i].Value = e.Value
				break
			}
		}
	}
	for _, fields := range [][]rescued.Field{fields, elements} {
		if text, placed := rescued.Graft(cell, fields); placed {
			if v, _, ok := r.converter.Convert(text); ok {
				cells = append(cells, v)
			}
		}
	}
	return cells
}

// visit calls found with the values at a path within a value, and the elements of those that are arrays.
// exact is false for a value that the path cannot enter.
func (r *rescueReader) visit(value []byte, path []string, found func(value []byte, exact bool)) {
	object := rescued.Object(value)
	if len(path) == 0 || object == nil {
		found(value, len(path) == 0)
	}
	if object == nil || object[0] == '{' && len(path) == 0 {
		return
	}
	for m := decode.MembersOf(object); m.Next(); {
		if m.Name == nil && (len(path) > 0 || m.Value[0] != '[') {
			r.visit(m.Value, path, found)
		} else if m.Name != nil && strings.EqualFold(string(rescued.Text(m.Name)), path[0]) {
			r.visit(m.Value, path[1:], found)
		}
	}
}

// fitsWith reports whether the row matches if some columns have one of their options instead.
func (m *rescueMatcher) fitsWith(row []schema.Value, options map[int][]schema.Value) bool {
	condition, s := m.plan.Condition(), m.plan.Schema
	if !condition.MayFit(s, row, func(column int) bool { return options[column] == nil }) {
		return false
	}
	for column, values := range options {
		own := row[column]
		delete(options, column)
		found := slices.ContainsFunc(append(values, own), func(v schema.Value) bool {
			row[column] = v
			return m.fitsWith(row, options)
		})
		row[column], options[column] = own, values
		return found
	}
	return true
}
