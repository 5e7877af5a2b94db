package rowset

// Scans that reuse their batch, for readers that keep no rows.

import (
	"math/bits"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Borrow permits a scan to return batches that are valid only until its next call, and have no Numbers.
// Allocating batches and expanding dictionary ids would take most of the time of an aggregation.
type Borrow struct {
	Coded []schema.ColumnID // columns of variable length that may be returned as batch.Coded
}

// lender holds the batch that a scan reuses. It has only values of a fixed width and ids, so its number
// of rows bounds its size.
type lender struct {
	out     ScanBatch
	columns []lentColumn
	rows    []uint32 // the selected rows of a page

	plainUntil int // the end of the last row group that had a page of text without ids
}

type lentColumn struct {
	at, leaf int          // positions in the batch and in the file
	coded    *batch.Coded // nil for a fixed width
	values   []byte
}

// idColumn describes dictionary ids as values.
var idColumn = schema.Column{Type: schema.Type{Kind: schema.Int32}}

// newLender returns nil if the scan must allocate its batches, or reads too few rows to gain.
func newLender(f *parquetFile, o *ScanOptions) *lender {
	if o.Borrow == nil || o.Cached || len(o.Only) > 1 {
		return nil
	}
	l := &lender{}
	for i := range o.Columns {
		c := &o.Columns[i]
		switch own := f.column(c.ID); {
		case own == nil || own.children != nil || !c.Had(own.Type):
			return nil
		case c.Type.Layout() != schema.Bytes:
			l.columns = append(l.columns, lentColumn{at: i, leaf: own.first})
		case slices.Contains(o.Borrow.Coded, c.ID): // first, because its pages may have no ids
			l.columns = slices.Insert(l.columns, 0, lentColumn{at: i, leaf: own.first, coded: new(batch.Coded)})
		default:
			return nil
		}
	}
	l.out.Columns = make([]batch.Column, len(o.Columns))
	return l
}

// lend returns the selected rows from first up to s.at. It returns nil if some text has no dictionary, and
// the scan then allocates its batches for the rest of the row group.
func (s *Scan) lend(first, selected, until int) (*ScanBatch, error) {
	l := s.lender
	if first < l.plainUntil {
		return nil, nil
	}
	l.out.Rows = selected
	for i := range l.columns {
		if ok, err := s.lendColumn(&l.columns[i], first, until); !ok {
			g := &s.file.groups[s.group]
			l.plainUntil = g.first + g.rows
			return nil, err
		}
	}
	return &l.out, nil
}

func (s *Scan) lendColumn(lent *lentColumn, first, until int) (ok bool, _ error) {
	l, c, base := s.lender, s.buffers.byLeaf[lent.leaf], s.file.groups[s.group].first
	o := lent.begin(c.leaf().Column, l.out.Rows)
	all := l.out.Rows == s.at-first
	for at := first; o.rows < l.out.Rows; {
		at = first + nextSelected(s.selection, at-first)
		p, err := c.page(c.chunk.find(at-base), until-base)
		if err != nil || lent.coded != nil && p.ids == nil {
			return false, err
		}
		start, end := base+p.first, min(base+p.first+p.rows, s.at)
		if lent.coded != nil {
			p = &page{col: batch.Column{Nulls: p.col.Nulls, Valid: p.col.Valid, Values: batch.BytesOf(p.ids)}}
		}
		if all && end-at == l.out.Rows && o.alias(p, at-start, end-start) {
			break
		}
		if !all || !o.takeRange(p, c.dict, at-start, end-start) {
			l.rows = appendSelected(l.rows[:0], s.selection, at-first, end-first, first-start)
			o.take(p, c.dict, l.rows, l.out.Rows)
		}
		at = end
	}
	out, column := &l.out.Columns[lent.at], &s.options.Columns[lent.at]
	*out = o.view()
	if lent.coded != nil {
		*lent.coded = batch.Coded{Dictionary: c.dict, IDs: out.Int32s()}
		out.ID, out.Type, out.Values, out.Coded = column.ID, column.Type, nil, lent.coded
	}
	*out = *widened(out, column)
	return true, nil
}

// begin returns an empty column with space for some rows.
func (l *lentColumn) begin(c *schema.Column, rows int) columnOut {
	if l.coded != nil {
		c = &idColumn
	} else if c.Type.Layout() == schema.Bits {
		return newColumnOut(c, rows)
	}
	l.values = slices.Grow(l.values, rows*c.Type.Width()+slack)
	return columnOut{column: c, values: l.values}
}

// alias makes the rows [first, next) of a page all rows of o, without copying them. It reports whether the
// page allows that. The cursor must keep the page until the batch has been used.
func (o *columnOut) alias(p *page, first, next int) bool {
	if p.ids != nil || p.col.Nulls > 0 || o.column.Type.Layout() == schema.Bits {
		return false
	}
	w := o.column.Type.Width()
	o.values, o.rows = p.col.Values[first*w:next*w], next-first
	return true
}

// takeRange is a faster take for the rows [first, next) of a fixed width. It reports whether it supports them.
func (o *columnOut) takeRange(p *page, dict *batch.Column, first, next int) bool {
	switch w, n := o.column.Type.Width(), len(o.values); {
	case p.col.Nulls > 0 || o.valid != nil || o.column.Type.Layout() == schema.Bits:
		return false
	case p.ids == nil:
		o.values = append(o.values, p.col.Values[first*w:next*w]...)
	case w == 8:
		o.values = o.values[:n+(next-first)*w]
		ids := p.ids[first:next]
		out, in := view[uint64](o.values[n:])[:len(ids)], view[uint64](dict.Values)
		for i, id := range ids {
			out[i] = in[id]
		}
	default:
		return false
	}
	o.rows += next - first
	return true
}

// nextSelected returns the first set bit from at on. There must be one.
func nextSelected(selection []uint64, at int) int {
	for selection[at>>6]>>(at&63) == 0 {
		at += 64 - at&63
	}
	return at + bits.TrailingZeros64(selection[at>>6]>>(at&63))
}

// appendSelected appends the positions of the set bits in [first, next), plus shift.
func appendSelected(rows []uint32, selection []uint64, first, next, shift int) []uint32 {
	for at := first; at < next; at += 64 - at&63 {
		w := selection[at>>6] >> (at & 63)
		if next-at < 64 {
			w &= 1<<(next-at) - 1
		}
		for ; w != 0; w &= w - 1 {
			rows = append(rows, uint32(at+shift+bits.TrailingZeros64(w)))
		}
	}
	return rows
}
