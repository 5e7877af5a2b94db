package erase

// Rows that a purge selects by their rescued values.

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"nyala/connector/catalog"
	"nyala/connector/internal/job/rescued"
	"nyala/connector/read/query"
	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/where"
)

// rescueMatcher selects a row if the condition holds once the rescued values have moved into their
// columns, or if they have a text of Contains. It only lists a row whose rescued values have those of the
// condition in any other way, because such text can be a part of someone else's.
type rescueMatcher struct {
	table                  *catalog.Table
	plan                   *query.Plan
	cells                  []int // the positions of the rescue columns
	readers                []rescueReader
	promoted               promotions
	contains, values, long search
	unevaluated            *textMatches
	mu                     sync.Mutex // for the converters
}

// rescueReader is one way in which a connector reads, or once read, a column of the condition.
type rescueReader struct {
	catalog.RescuedMove
	column      int
	path        []string
	ignoresCase bool
	ambiguous   bool // see rescued.Ambiguous
	converter   *rescued.Converter
}

// selectRows is selectFrom for the rows of the request. It includes those that lack the value of a promoted
// column, and in a purge those with rescued values.
func (r *run) selectRows(view *catalog.Snapshot, table string, contains search) (*selection, error) {
	s, err := r.selectFrom(view, table, r.Where, nil)
	if err != nil {
		return nil, err
	}
	m := &rescueMatcher{table: s.table, plan: s.plan, contains: contains, unevaluated: &r.unevaluated}
	if m.promoted, err = promotionsOf(s.plan); err != nil {
		return nil, err
	}
	if r.Purge {
		m.values, m.long = searchesOf(s.plan)
		m.learn(settingsOf(view, s.table))
	}

	// The tablets cannot decide such rows, so they return all of them.
	var undecided []string
	include := func(columns []int, op rowset.Op) {
		for _, i := range columns {
			undecided = append(undecided, where.Text(&rowset.Predicate{Column: s.plan.Schema.Columns[i].ID, Op: op}, s.plan.Schema))
		}
	}
	include(m.promoted.unfilled(s.plan.Schema), rowset.IsNull)
	if m.readers != nil || contains != nil {
		include(m.cells, rowset.IsNotNull)
	}
	if undecided == nil {
		return s, nil
	}
	wider := "(" + strings.Join(r.Where, ") and (") + ") or " + strings.Join(undecided, " or ")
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
		column := m.promoted.parentOf(s.PositionOf(id))
		for _, k := range all {
			k.Schema = s
			reader := rescueReader{column: column, path: k.RescuedPath(column), ignoresCase: k.IgnoresCase(),
				ambiguous: rescued.Ambiguous(&k.Options, column)}
			reader.RescuedMove, _ = m.table.MoveInto(&s.Columns[column])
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
	return m.fits(valuesOf(m.plan.Schema, b, row))
}

// fits reports whether a row is selected. It may change the row.
func (m *rescueMatcher) fits(row []schema.Value) bool {
	condition, s := m.plan.Condition(), m.plan.Schema
	m.promoted.fill(row)
	if fits := condition.Fits(s, row); fits || m.cells == nil {
		return fits
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var fields []rescued.Field
	for _, cell := range m.cells {
		fields = append(fields, rescued.Fields(row[cell])...)
	}
	var all, others, unread record
	for _, f := range fields {
		all = append(all, f.Value)
		if !slices.ContainsFunc(m.readers, func(r rescueReader) bool { return len(f.Path) >= len(r.path) && r.touches(f) }) {
			others = append(others, f.Value)
		}
	}
	open, stored := map[int]bool{}, slices.Clone(row)
	for _, r := range slices.Backward(m.readers) { // the newest settings win
		v, rest := r.read(&s.Columns[r.column], stored[r.column], fields)
		if !v.Null {
			row[r.column] = v
		}
		unread, open[r.column] = append(unread, rest...), open[r.column] || rest != nil
	}
	m.promoted.fill(row)
	if condition.Fits(s, row) || recordOf(nil, all...).has(m.contains) {
		return true
	}
	unread = recordOf(nil, unread...)
	possible := condition.MayFit(s, row, func(column int) bool { return !open[m.promoted.parentOf(column)] })
	switch {
	case possible && unread.has(m.long):
		m.unevaluated.add(keyText(s, row), true)
	case possible && (m.values == nil || unread.has(m.values)), recordOf(nil, others...).has(m.long):
		m.unevaluated.add(keyText(s, row), false)
	}
	return false
}

// touches reports whether a field is at the reader's path, above it or below it, in any case.
func (r *rescueReader) touches(f rescued.Field) bool {
	n := min(len(r.path), len(f.Path))
	return slices.EqualFunc(r.path[:n], f.Path[:n], strings.EqualFold)
}

// read returns the column's value with what was rescued of it, or null if that adds nothing. rest has
// the values of its field that cannot stand for it.
func (r *rescueReader) read(c *schema.Column, stored schema.Value, fields []rescued.Field) (v schema.Value, rest record) {
	v = schema.Null
	var inside []rescued.Field
	for _, f := range fields {
		n := min(len(r.path), len(f.Path))
		switch exact := f.Steps != nil && !r.ambiguous && slices.EqualFunc(r.path[:n], f.Steps[:n], r.sameName); {
		case !r.touches(f):
		case exact && len(f.Steps) > n && len(r.path) == n && c.Type.Nested() && !stored.Null:
			inside = append(inside, rescued.Field{Steps: f.Steps[n:], Value: f.Value})
		default:
			r.visit(f.Value, r.path[n:], exact && len(f.Steps) == n && r.Replaces(c.Type, stored), func(value []byte, exact bool) {
				if !exact {
					rest = append(rest, value)
					return
				}
				var left record
				v, left = r.convert(value, sole(value))
				rest = append(rest, left...)
			})
		}
	}
	if inside != nil {
		var left record
		v, left = r.withInside(c.AppendRecordJSON(nil, stored), inside)
		rest = append(rest, left...)
	}
	return v, rest
}

func (r *rescueReader) sameName(a, b string) bool {
	return a == b || r.ignoresCase && strings.EqualFold(a, b)
}

// convert converts the form of a value of which the least is left over.
func (r *rescueReader) convert(forms ...[]byte) (best schema.Value, rest record) {
	best, rest = schema.Null, forms[:1]
	for _, form := range forms {
		if v, left, fits := r.converter.Convert(form); fits && (best.Null || len(left) < len(rest)) {
			best, rest = v, slices.Collect(maps.Values(left))
		}
	}
	return best, rest
}

// withInside returns a nested column's cell with the values that were rescued from inside it.
func (r *rescueReader) withInside(cell []byte, fields []rescued.Field) (schema.Value, record) {
	var values record
	unwrapped := slices.Clone(fields)
	for i, f := range fields {
		values, unwrapped[i].Value = append(values, f.Value), sole(f.Value)
	}
	text, placed := rescued.Graft(cell, fields)
	if !placed {
		return schema.Null, values
	}
	other, _ := rescued.Graft(cell, unwrapped)
	return r.convert(text, other)
}

// sole returns the only element of an array, or else the value itself.
func sole(value []byte) []byte {
	if elements := decode.MembersOf(value); value[0] == '[' && elements.Next() {
		first := elements.Value
		if !elements.Next() {
			return first
		}
	}
	return value
}

// visit calls found with the values at a path within a value, and those that the path cannot enter.
// exact stays true only while the path leads to a single value.
func (r *rescueReader) visit(value []byte, path []string, exact bool, found func(value []byte, exact bool)) {
	object := rescued.Object(sole(value))
	if len(path) == 0 || object == nil {
		found(value, exact && len(path) == 0)
		return
	}
	for m := decode.MembersOf(object); m.Next(); {
		if m.Name == nil {
			r.visit(m.Value, path, false, found)
		} else if name := string(rescued.Text(m.Name)); strings.EqualFold(name, path[0]) {
			r.visit(m.Value, path[1:], exact && r.sameName(name, path[0]), found)
		}
	}
}
