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

// lendColumn fills one column of the lent batch. It fails if a coded column has a page without ids.
func (s *Scan) lendColumn(lent *lentColumn, first, until int) (ok bool, _ error) {
	lender := s.lender
	leaf := s.buffers.byLeaf[lent.leaf]
	base := s.file.groups[s.group].first
	built := lent.begin(leaf.leaf().Column, lender.out.Rows)
	all := lender.out.Rows == s.at-first

	// Each round starts at a selected row, so that pages without one are not decoded.
	for at := first; built.rows < lender.out.Rows; {
		at = first + nextSelected(s.selection, at-first)
		current, err := leaf.page(leaf.chunk.find(at-base), until-base)
		if err != nil || (lent.coded != nil && current.ids == nil) {
			return false, err
		}
		start, end := base+current.first, min(base+current.first+current.rows, s.at)

		// The values of a coded column are its ids, so they must not be looked up in the
		// dictionary.
		if lent.coded != nil {
			current = &page{col: batch.Column{Nulls: current.col.Nulls, Valid: current.col.Valid, Values: batch.BytesOf(current.ids)}}
		}

		// The cheapest way that applies is used: no copy if this page has the complete batch, then
		// a copy of a range, and otherwise a copy of each selected row.
		if all && end-at == lender.out.Rows && built.alias(current, at-start, end-start) {
			break
		}
		if !all || !built.takeRange(current, leaf.dict, at-start, end-start) {
			lender.rows = appendSelected(lender.rows[:0], s.selection, at-first, end-first, first-start)
			built.take(current, leaf.dict, lender.rows, lender.out.Rows)
		}
		at = end
	}

	// A coded column was built as int32, and now gets its own id and type.
	out, column := &lender.out.Columns[lent.at], &s.options.Columns[lent.at]
	*out = built.view()
	if lent.coded != nil {
		*lent.coded = batch.Coded{Dictionary: leaf.dict, IDs: out.Int32s()}
		out.ID, out.Type = column.ID, column.Type
		out.Values, out.Coded = nil, lent.coded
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
	o.values = p.col.Values[first*w : next*w]
	o.rows = next - first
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
		lookUp(view[uint64](o.values[n:]), view[uint64](dict.Values), p.ids[first:next])
	case w == 4:
		o.values = o.values[:n+(next-first)*w]
		lookUp(view[uint32](o.values[n:]), view[uint32](dict.Values), p.ids[first:next])
	default:
		return false
	}
	o.rows += next - first
	return true
}

// lookUp writes the value of each id to out.
func lookUp[T uint32 | uint64](out, dictionary []T, ids []int32) {
	out = out[:len(ids)]
	for i, id := range ids {
		out[i] = dictionary[id]
	}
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
