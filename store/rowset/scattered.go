package rowset

// Writes a column that is mostly null with a step for each value, instead of one for each row.

import (
	"math"
	"slices"
	"sort"

	"nyala/store/batch"
	"nyala/store/schema"
)

// scattered lists the values of one column of a row group. Gathering asks each row of the group for its
// value, which takes 500 steps for a row that fills 10 of 500 columns. This goes the other way: it finds the
// values in the bitmaps of their inputs, and looks up their positions in the group. Both give the same spans.
type scattered struct {
	values []scatteredValue // ascending by position, once active
	active bool             // the current column uses it

	// These invert the refs of the row group. They are built for its first such column.
	inputs     []inputRows
	positions  []uint32 // of the inputs' rows in the group, plus one; 0 for a row that is left out
	built      bool
	invertible bool

	// Scratch space of activate.
	taken  rankedSet // the positions of values
	sorted []scatteredValue
}

type scatteredValue struct {
	position uint32 // in the row group
	from     Ref    // in the buffers of a piece
}

// inputRows are the rows [first, end) of an input, whose positions begin at an offset.
type inputRows struct{ first, end, offset int }

const (
	// A column is scattered if at most one row in scatteredShare has a value.
	scatteredShare = 8
	// A merge holds the values of such a column in memory, up to this size.
	scatteredBytesMax = 2 << 20
)

// begin starts a column, and reports whether the row group allows this way of writing it.
func (s *scattered) begin(inputs int, refs []Ref) bool {
	if !s.built {
		s.built = true
		s.invertible = s.invert(inputs, refs)
	}
	s.values = s.values[:0]
	return s.invertible
}

// invert fails if a row is repeated, or if most rows between the selected ones are left out.
func (s *scattered) invert(inputs int, refs []Ref) bool {
	s.inputs = slices.Repeat([]inputRows{{first: math.MaxInt}}, inputs)
	for _, r := range refs {
		in := &s.inputs[r.Batch]
		in.first = min(in.first, int(r.Row))
		in.end = max(in.end, int(r.Row)+1)
	}
	total := 0
	for i, in := range s.inputs {
		s.inputs[i].offset = total
		total += max(in.end-in.first, 0)
	}
	if total > 3*len(refs) {
		return false
	}
	s.positions = make([]uint32, total)
	for i, r := range refs {
		in := &s.inputs[r.Batch]
		position := &s.positions[in.offset+int(r.Row)-in.first]
		if *position != 0 {
			return false
		}
		*position = uint32(i) + 1
	}
	return true
}

// add lists the value of an input's row, and reports whether the row is in the group.
func (s *scattered) add(input, row int, from Ref) bool {
	in := &s.inputs[input]
	if row < in.first || row >= in.end {
		return false
	}
	position := s.positions[in.offset+row-in.first]
	if position != 0 {
		s.values = append(s.values, scatteredValue{position: position - 1, from: from})
	}
	return position != 0
}

// activate sorts the values of a group with this many rows. Their positions differ, so a value's
// index is the rank of its position, which needs no comparisons.
func (s *scattered) activate(rows int) {
	s.taken.reset(rows)
	for _, v := range s.values {
		s.taken.add(v.position)
	}

	s.sorted = grow(s.sorted, s.taken.seal())
	for _, v := range s.values {
		s.sorted[s.taken.rank(v.position)] = v
	}

	s.values, s.sorted = s.sorted, s.values
	s.active = true
}

// takeScattered is take for an active scattered.
func (s *source) takeScattered(at, n, limit int) span {
	values := s.scattered.values
	values = values[sort.Search(len(values), func(i int) bool { return int(values[i].position) >= at }):]
	s.valid = grow(s.valid, (n+7)/8)
	s.present = s.present[:0]
	clear(s.valid)
	for _, v := range values {
		row := int(v.position) - at
		if row >= n {
			break
		}
		s.valid[row>>3] |= 1 << (row & 7)
		s.present = append(s.present, v.from)
	}
	sp := span{rows: n, nulls: n - len(s.present)}
	if sp.nulls > 0 {
		sp.valid = s.valid
	}
	s.gatherPresent(&sp, limit)
	return sp
}

// scatter lists the values of the current column, if they are few.
func (s *source) scatter(c *schema.Column) {
	values := 0
	for _, col := range s.columns {
		if col != nil {
			values += col.Rows - col.Nulls
		}
	}
	if c.Type.Nested() || values*scatteredShare > len(s.refs) || !s.scattered.begin(len(s.batches), s.refs) {
		return
	}
	for i, col := range s.columns {
		if col == nil || col.Nulls == col.Rows {
			continue
		}
		for row := range col.NotNull() {
			from := Ref{Batch: uint32(i), Row: uint32(row)}
			if sparse := s.pieces[i].sparse; sparse != nil {
				from.Row = sparse.Index(from.Row)
			}
			s.scattered.add(i, row, from)
		}
	}
	s.scattered.activate(len(s.refs))
}

// scatter copies and lists the values of the current column. It gives up at the first sign that they are
// many, which for most columns is the first page.
func (m *mergedGroup) scatter() error {
	c := m.column
	list := &m.source.scattered
	if !c.Nullable || c.Type.Nested() || c.Initial() != nil || len(m.order) == 0 {
		return nil
	}
	if first := m.order[0]; m.parts[first.Batch].step != 0 {
		page, _, err := m.readPage(&m.parts[first.Batch], int(first.Row))
		if err != nil || 2*page.nulls() < page.rows {
			return err
		}
	}
	if !list.begin(len(m.parts), m.order) {
		return nil
	}
	copies := batch.NewBuilder([]schema.Column{*c}, 0)
	for input := range m.parts {
		if few, err := m.scatterInput(input, copies); !few {
			return err
		}
	}
	m.source.pieces[0] = pieceOf(new(copies.Columns[0].View()))
	list.activate(len(m.order))
	return nil
}

// scatterInput adds the values of an input, and reports whether the values are still few.
func (m *mergedGroup) scatterInput(input int, copies *batch.Builder) (few bool, _ error) {
	p := &m.parts[input]
	list := &m.source.scattered
	for next := list.inputs[input].first; p.step != 0 && next < list.inputs[input].end; {
		page, first, err := m.readPage(p, next)
		if err != nil {
			return false, err
		}
		values, err := m.valuesOf(p, page)
		if err != nil {
			return false, err
		}
		for row, at := range page.values() {
			if !list.add(input, first+row, Ref{Row: uint32(len(list.values))}) {
				continue
			}
			if page.ids != nil {
				at = int(page.ids[at])
			}
			copies.Columns[0].AppendCell(values, at)
			if len(list.values)*scatteredShare > len(m.order) || copies.Bytes() > scatteredBytesMax {
				return false, nil
			}
		}
		next = first + page.rows
	}
	return true, nil
}
