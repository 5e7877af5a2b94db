package rowset

// Pages that are mostly null, which keep only their values.
//
// In a table of 500 columns of which each row fills 10, a page of 4,096 rows has about 80 values. Giving
// each null a slot would take 50 times as long as decoding the values, and as much more of the cache. A
// get, a merge and a verification therefore use the page as it is stored. Other readers spread it first.

import (
	"iter"
	"math/bits"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	// A page stays sparse if at most one row in sparseShare has a value.
	sparseShare = 8
	// sparseRowsMax is the number of rows up to which finding each one's value costs less than spreading all.
	sparseRowsMax = 32
)

// positionOf returns where the value of a row is in a sparse page's col or ids, unless the row is null.
func (p *page) positionOf(row int) (at int, ok bool) {
	if bit(p.present, row) == 0 {
		return 0, false
	}
	return countOnes(p.present[:row>>3]) + bits.OnesCount8(p.present[row>>3]&(1<<(row&7)-1)), true
}

// values yields each row that has a value, and the position of that value in col or ids. The page may
// be sparse or not.
func (p *page) values() iter.Seq2[int, int] {
	return func(yield func(row, at int) bool) {
		rows := &p.col
		sparse := p.present != nil
		count := 0
		if sparse {
			rows = &batch.Column{Rows: p.rows, Valid: p.present}
		}
		for row := range rows.NotNull() {
			at := row
			if sparse {
				at, count = count, count+1
			}
			if !yield(row, at) {
				return
			}
		}
	}
}

// spread gives each null of a sparse page a slot, which is zero. It leaves other pages unchanged. The
// result is in d's buffers, because the values may belong to the cache.
func (d *pageDecoder) spread(p *page) {
	if p.present == nil {
		return
	}
	c := &p.col
	c.Rows, c.Nulls, c.Valid = p.rows, p.rows-c.Rows, p.present
	p.present = nil
	switch {
	case p.ids != nil:
		d.ints32 = slices.Grow(append(d.ints32[:0], p.ids...), c.Nulls+slack)[:c.Rows]
		p.ids = d.ints32
		spreadValues(p.ids, c)
	case c.Type.Layout() == schema.Bits:
		c.Values = spreadBits(c)
	case c.Type.Layout() == schema.Bytes:
		d.offsets = slices.Grow(append(d.offsets[:0], view[uint32](batch.BytesOf(c.Offsets))...), c.Nulls)[:c.Rows+1]
		c.Offsets = view[int32](batch.BytesOf(d.offsets))
		spreadOffsets(c)
	case d.kind == physInt64:
		d.ints64 = slices.Grow(append(d.ints64[:0], view[int64](c.Values)...), c.Nulls)[:c.Rows]
		c.Values = batch.BytesOf(d.ints64)
		spreadValues(d.ints64, c)
	default:
		width := c.Type.Width()
		d.values = slices.Grow(append(d.values[:0], c.Values...), c.Nulls*width+slack)[:c.Rows*width]
		c.Values = d.values
		spreadFixed(c)
	}
}

// spreadFixed is spreadValues for c.Values.
func spreadFixed(c *batch.Column) {
	switch c.Type.Width() {
	case 1:
		spreadValues(c.Values, c)
	case 2:
		spreadValues(view[uint16](c.Values), c)
	case 4:
		spreadValues(view[uint32](c.Values), c)
	case 8:
		spreadValues(view[uint64](c.Values), c)
	default:
		spreadValues(view[[2]uint64](c.Values), c)
	}
}

// spreadValues moves the values at the start of v to the rows of c that are not null, and zeroes the others.
// It works backwards, so that it needs no second buffer.
func spreadValues[T any](v []T, c *batch.Column) {
	if c.Nulls*sparseShare <= c.Rows {
		spreadRuns(v, c)
		return
	}
	n := c.Rows - c.Nulls
	clear(v[n:])
	var zero T
	for at := (len(v) - 1) >> 3; n > 0; at-- {
		for left := c.Valid[at]; left != 0; {
			last := bits.Len8(left) - 1
			left &^= 1 << last
			n--
			value := v[n]
			v[n] = zero
			v[8*at+last] = value
		}
	}
}

// spreadRuns is spreadValues for a column with few nulls. It moves all values between two of them at once.
func spreadRuns[T any](v []T, c *batch.Column) {
	var zero T
	end, nulls := len(v), c.Nulls // the rows from end on are final, and this many nulls precede them
	for at := (len(v) - 1) >> 3; nulls > 0; at-- {
		for left := ^c.Valid[at]; left != 0; {
			last := bits.Len8(left) - 1
			left &^= 1 << last
			if row := 8*at + last; row < end {
				copy(v[row+1:end], v[row+1-nulls:])
				v[row] = zero
				end = row
				nulls--
			}
		}
	}
}

// spreadBits is spreadValues for the bits of c.Values. It returns new ones.
func spreadBits(c *batch.Column) []byte {
	out := make([]byte, (c.Rows+7)/8)
	at := 0
	for row := range c.NotNull() {
		out[row>>3] |= bit(c.Values, at) << (row & 7)
		at++
	}
	return out
}

// spreadOffsets is spreadValues for c.Offsets. A null gets an empty range.
func spreadOffsets(c *batch.Column) {
	for row, at := c.Rows, c.Rows-c.Nulls; row > 0; row-- {
		c.Offsets[row] = c.Offsets[at]
		at -= int(bit(c.Valid, row-1))
	}
}
