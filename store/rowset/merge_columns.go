package rowset

// Gathers the columns of rows that are spread over many files.

import (
	"context"
	"fmt"
	"math"
	"slices"
	"unsafe"

	"nyala/store/batch"
	"nyala/store/schema"
)

// mergedGroup is a row group whose rows are in several files. It is read column by column, and
// holds one page of the current column per input. Its source gathers from these pages as it would
// from batches.
type mergedGroup struct {
	ctx   context.Context
	tools *pageTools
	parts []mergedPart // by input
	order []Ref        // input and row of each output row
	step  Step

	column *schema.Column
	source source // gathers from the pages
	refs   []Ref  // rows within the pages
	valid  []byte // what take has gathered; see span
	data   []byte
	off    []uint32
	err    error
}

// mergedPart is one input's position in the current column.
type mergedPart struct {
	file        *parquetFile
	until       int          // one past the input's last row in the group
	cursor      *cursor      // caches one page; nil until a column is read
	constant    batch.Column // the value of all rows if the file lacks the column
	first, next uint32       // row range of the page; all rows for a constant
	step        uint32       // 1, or 0 for a constant, whose single row stands for all
	ids         []int32      // ids of the page's rows, if the piece is a dictionary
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

// clear empties the group.
func (m *mergedGroup) clear() {
	m.order = m.order[:0]
	m.source.scattered = scattered{}
}

// add appends a row of an input. Each input's rows must be ascending.
func (m *mergedGroup) add(input int, row uint32) {
	m.order = append(m.order, Ref{Batch: uint32(input), Row: row})
	m.parts[input].until = int(row) + 1
}

// reset implements columns.
func (m *mergedGroup) reset(c *schema.Column) error {
	m.column = c
	m.err = nil
	s := &m.source
	s.kind = physicalOf(c.Type)
	s.layout = c.Type.Layout()
	s.pieces = grow(s.pieces, len(m.parts))
	clear(s.pieces)
	s.scattered.active = false
	for i := range m.parts {
		p := &m.parts[i]
		p.first, p.next = 0, 0
		p.step = 1
		p.ids = nil
		if own := p.file.column(c.ID); own != nil {
			m.open(p, own.first)
			continue
		}
		p.constant = constantColumn(c, 1)
		if err := checkColumn(c, &p.constant, 1); err != nil {
			return fmt.Errorf("rowset: column %s: %w", c.Name, err)
		}
		p.next = math.MaxUint32
		p.step = 0
		s.pieces[i] = pieceOf(&p.constant)
	}
	return m.scatter()
}

// open points an input's cursor at a leaf.
func (m *mergedGroup) open(p *mergedPart, leaf int) *cursor {
	if p.cursor == nil {
		p.cursor = newCursor(p.file, leaf, m.tools, 1)
		p.cursor.ahead = mergeReadAhead(len(m.parts))
	}
	p.cursor.retarget(leaf)
	return p.cursor
}

// cells implements columns. It assembles them from one leaf of each input: the same one, or a
// neighbour if the input predates it. Complete cells would need a page of every leaf of every input.
func (m *mergedGroup) cells(leaf *node) (cell func(row int) []byte, same bool) {
	// An input that lacks the column has a step of 0, and needs no assembler.
	path := leaf.path()
	inputs := make([]*assembler, len(m.parts))
	onPath := func(id schema.ColumnID) bool {
		return slices.ContainsFunc(path, func(n *node) bool { return n.ID == id })
	}
	for i := range m.parts {
		if part := &m.parts[i]; part.step != 0 {
			inputs[i] = newAssembler(part.file.column(m.column.ID), onPath, func(leaf int) *cursor { return m.open(part, leaf) })
		}
	}

	unpaced := 0
	m.data = slices.Grow(m.data, slack) // not nil
	return func(row int) []byte {
		// The assemblers read their pages without readPage, so pacing and cancellation are due
		// here, after about a page of cells.
		unpaced += 1 + len(m.data)
		if unpaced >= pageBytes && m.err == nil {
			m.step.take()
			m.err = m.ctx.Err()
			unpaced = 0
		}

		// After an error, which finish returns, the remaining cells are not read.
		ref := m.order[row]
		part := &m.parts[ref.Batch]
		null := false
		m.data = m.data[:0]
		if part.step == 0 {
			null = part.constant.IsNull(0) // a default is empty
		} else if m.err == nil {
			m.data, null, m.err = inputs[ref.Batch].appendCell(m.data, int(ref.Row), part.until)
		}
		if null {
			return nil
		}
		return m.data
	}, false
}

// finish implements columns.
func (m *mergedGroup) finish() error { return m.err }

// take implements columns. In each pass, it gathers as many rows as the loaded pages cover.
func (m *mergedGroup) take(at, n, limit int) span {
	none := span{rows: n, nulls: n, off: []uint32{0}}
	if m.err != nil {
		return none
	}
	if m.source.scattered.active {
		return m.source.takeScattered(at, n, limit)
	}
	t := span{}
	m.valid = m.valid[:0]
	m.data = m.data[:0]
	m.off = append(m.off[:0], 0)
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

// append adds the rows of s to t, which take is building.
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
	t.rows += s.rows
	t.nulls += s.nulls
}

// locateMax limits the rows that are located at a time, so that their positions stay in the cache.
// Also, a few text values may already reach take's limit.
const locateMax = 4096

// locate returns the page positions of a non-empty prefix of order. It loads a page only for the
// first row, because the others depend on the pages that are loaded.
func (m *mergedGroup) locate(order []Ref) ([]Ref, error) {
	m.refs = m.refs[:0]
	for i, r := range order[:min(len(order), locateMax)] {
		p := &m.parts[r.Batch]
		if r.Row < p.first || r.Row >= p.next {
			if i > 0 {
				break
			}
			if err := m.loadPage(p, &m.source.pieces[r.Batch], int(r.Row)); err != nil {
				return nil, err
			}
		}
		m.refs = append(m.refs, Ref{Batch: r.Batch, Row: (r.Row - p.first) * p.step})
	}
	return m.refs, nil
}

// readPage returns the page of an input that contains row, which may be sparse, and the row at which it starts.
func (m *mergedGroup) readPage(p *mergedPart, row int) (_ *page, first int, _ error) {
	m.step.take()
	if err := m.ctx.Err(); err != nil {
		return nil, 0, err
	}
	group := p.cursor.enterRow(row)
	page, err := p.cursor.sparsePage(p.cursor.chunk.find(row-group), p.until-group)
	if err != nil {
		return nil, 0, err
	}
	return page, group + page.first, nil
}

// valuesOf returns the values of an input's page or their dictionary, with the type of the current column.
func (m *mergedGroup) valuesOf(p *mergedPart, page *page) (*batch.Column, error) {
	values := &page.col
	if page.ids != nil {
		values = p.cursor.dict
	}
	values = widened(values, m.column)
	if err := checkColumn(m.column, values, values.Rows); err != nil {
		return nil, fmt.Errorf("rowset: %s: column %s: %w", p.file.name, m.column.Name, err)
	}
	return values, nil
}

// loadPage makes the page of an input that contains row its piece.
func (m *mergedGroup) loadPage(p *mergedPart, piece *piece, row int) error {
	page, first, err := m.readPage(p, row)
	if err != nil {
		return err
	}
	p.cursor.spread()
	values, err := m.valuesOf(p, page)
	if err != nil {
		return err
	}
	*piece = pieceOf(values)
	p.ids = page.ids
	if page.col.Nulls > 0 {
		piece.valid = unsafe.Pointer(unsafe.SliceData(page.col.Valid))
	}
	p.first, p.next = uint32(first), uint32(first+page.rows)
	return nil
}

// gather gathers rows from the loaded pages. See take.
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
