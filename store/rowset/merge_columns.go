package rowset

// Columns of rows that are in many files.

import (
	"context"
	"fmt"
	"math"
	"slices"
	"unsafe"

	"nyala/store/batch"
	"nyala/store/schema"
)

// mergedGroup is a row group whose rows are in files. It is read column by column, and holds one
// page of the column for each input. Its source gathers from these pages as it does from batches.
type mergedGroup struct {
	ctx   context.Context
	tools *pageTools
	parts []mergedPart // by input
	order []Ref        // an input and its row
	step  Step

	column *schema.Column
	source source // gathers from the pages
	refs   []Ref  // rows of the pages
	valid  []byte // what take has gathered; see span
	data   []byte
	off    []uint32
	err    error
}

// mergedPart is what an input has of the column.
type mergedPart struct {
	file        *parquetFile
	until       int          // behind the last row of the group
	cursor      *cursor      // of one page; nil: no column was read yet
	constant    batch.Column // the value in all rows, where the file lacks the column
	first, next uint32       // rows of the page; all rows of a constant
	step        uint32       // 1, or 0 for a constant, whose only row is every row
	ids         []int32      // of the page's rows, where the piece is a dictionary
}

func newMergedGroup(ctx context.Context, inputs []Input, step Step) (*mergedGroup, error) {
	tools, err := newPageTools()
	if err != nil {
		return nil, err
	}
	m := &mergedGroup{ctx: ctx, tools: tools, parts: make([]mergedPart, len(inputs)), step: step}
	for i := range inputs {
		m.parts[i].file = inputs[i].parquet
	}
	return m, nil
}

func (m *mergedGroup) close() { m.tools.close() }

// clear makes it a group without rows.
func (m *mergedGroup) clear() { m.order = m.order[:0] }

// add adds a row of an input, behind those that the group has of it.
func (m *mergedGroup) add(input int, row uint32) {
	m.order = append(m.order, Ref{Batch: uint32(input), Row: row})
	m.parts[input].until = int(row) + 1
}

// reset implements columns.
func (m *mergedGroup) reset(c *schema.Column) error {
	m.column, m.err = c, nil
	s := &m.source
	s.kind, s.layout, s.pieces = physicalOf(c.Type), c.Type.Layout(), grow(s.pieces, len(m.parts))
	clear(s.pieces)
	for i := range m.parts {
		p := &m.parts[i]
		p.first, p.next, p.step, p.ids = 0, 0, 1, nil
		if at := p.file.schema.PositionOf(c.ID); at >= 0 {
			if p.cursor == nil {
				p.cursor = newCursor(p.file, at, m.tools, 1)
			} else {
				p.cursor.point(at)
			}
			continue
		}
		p.constant = constantColumn(c, 1)
		if err := checkColumn(c, &p.constant, 1); err != nil {
			return fmt.Errorf("rowset: column %s: %w", c.Name, err)
		}
		p.next, p.step, s.pieces[i] = math.MaxUint32, 0, pieceOf(&p.constant)
	}
	return nil
}

// finish implements columns.
func (m *mergedGroup) finish() error { return m.err }

// take implements columns. It gathers as many rows at a time as the pages have that are there.
func (m *mergedGroup) take(at, n, limit int) span {
	none := span{rows: n, nulls: n, off: []uint32{0}}
	if m.err != nil {
		return none
	}
	t := span{}
	m.valid, m.data, m.off = m.valid[:0], m.data[:0], append(m.off[:0], 0)
	for t.rows < n && (m.source.layout != schema.Bytes || len(m.data) < limit) {
		var refs []Ref
		if refs, m.err = m.locate(m.order[at+t.rows : at+n]); m.err != nil {
			return none
		}
		s := m.gather(refs, limit-len(m.data))
		if t.rows == 0 && (s.rows == n || s.rows < len(refs)) {
			return s
		}
		m.append(&t, &s)
	}
	if t.nulls > 0 {
		t.valid = m.valid
	}
	m.data = slices.Grow(m.data, slack)
	t.data, t.off = m.data, m.off
	return t
}

// append adds rows to what take has gathered, t.
func (m *mergedGroup) append(t, s *span) {
	if m.column.Nullable {
		m.valid = appendBits(m.valid, t.rows, s)
	}
	if m.source.layout == schema.Bits {
		m.data = appendBits(m.data, t.values(), &span{rows: s.values(), valid: s.data})
	} else {
		m.data = append(m.data, s.data...)
	}
	if m.source.layout == schema.Bytes {
		last := m.off[len(m.off)-1]
		for _, o := range s.off[1:] {
			m.off = append(m.off, last+o)
		}
	}
	t.rows, t.nulls = t.rows+s.rows, t.nulls+s.nulls
}

// locateMax is the most rows that are located at a time: where they are stays in the cache, and of
// texts few may reach take's limit.
const locateMax = 4096

// locate finds the first of the given rows in the pages, at least one. A page that is not there is
// read for the first row only, for the others are in those that are.
func (m *mergedGroup) locate(order []Ref) ([]Ref, error) {
	m.refs = m.refs[:0]
	for i, r := range order[:min(len(order), locateMax)] {
		p := &m.parts[r.Batch]
		if r.Row < p.first || r.Row >= p.next {
			if i > 0 {
				break
			}
			if err := m.turn(p, &m.source.pieces[r.Batch], int(r.Row)); err != nil {
				return nil, err
			}
		}
		m.refs = append(m.refs, Ref{Batch: r.Batch, Row: (r.Row - p.first) * p.step})
	}
	return m.refs, nil
}

// turn reads the page of an input that has a row.
func (m *mergedGroup) turn(p *mergedPart, piece *piece, row int) error {
	m.step.take()
	if err := m.ctx.Err(); err != nil {
		return err
	}
	g := slices.IndexFunc(p.file.groups, func(g rowGroup) bool { return row < g.first+g.rows })
	first := p.file.groups[g].first
	p.cursor.enter(g)
	page, err := p.cursor.page(p.cursor.find(row-first), p.until-first)
	if err != nil {
		return err
	}
	values := &page.col
	if p.ids = page.ids; p.ids != nil {
		values = p.cursor.dict
	}
	values = widened(values, m.column)
	if err := checkColumn(m.column, values, values.Rows); err != nil {
		return fmt.Errorf("rowset: %s: column %s: %w", p.file.name, m.column.Name, err)
	}
	*piece = pieceOf(values)
	if page.col.Nulls > 0 {
		piece.valid = unsafe.Pointer(unsafe.SliceData(page.col.Valid))
	}
	p.first, p.next = uint32(first+page.first), uint32(first+page.first+page.rows)
	return nil
}

// gather gathers rows of the pages; see take.
func (m *mergedGroup) gather(refs []Ref, limit int) span {
	s := span{rows: len(refs)}
	if slices.ContainsFunc(m.source.pieces, func(p piece) bool { return p.valid != nil }) {
		m.source.gatherValid(refs, &s)
	}
	if slices.ContainsFunc(m.parts, func(p mergedPart) bool { return p.ids != nil }) {
		for i, r := range refs {
			if ids := m.parts[r.Batch].ids; ids != nil {
				refs[i].Row = uint32(ids[r.Row])
			}
		}
	}
	m.source.gatherValues(refs, &s, limit)
	return s
}
