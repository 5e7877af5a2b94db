package rowset

// Copies rows from pages into a column of a scan's result.

import (
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// columnOut builds one column of a scan's result.
type columnOut struct {
	column  *schema.Column
	rows    int
	nulls   int
	valid   []byte
	values  []byte
	offsets []int32
}

func newColumnOut(c *schema.Column, rows int) columnOut {
	o := columnOut{column: c}
	w := c.Type.Width()
	switch c.Type.Layout() {
	case schema.Bits:
		o.values = make([]byte, (rows+7)/8, (rows+7)/8+slack)
	case schema.Bytes:
		o.offsets = append(make([]int32, 0, rows+1), 0)
	default:
		o.values = make([]byte, 0, rows*w+slack)
	}
	return o
}

func (o *columnOut) view() batch.Column {
	if o.nulls == 0 {
		o.valid = nil
	} else {
		o.valid = o.valid[:(o.rows+7)/8]
	}
	return batch.Column{ID: o.column.ID, Type: o.column.Type, Rows: o.rows, Nulls: o.nulls, Valid: o.valid, Values: o.values,
		Offsets: o.offsets}
}

// take appends the given rows of a page, which are ascending and relative to the page. total is the
// most rows that the column will have.
func (o *columnOut) take(p *page, dict *batch.Column, rows []uint32, total int) {
	// The result has a bitmap from the first page with nulls on.
	if p.col.Nulls > 0 || o.valid != nil {
		o.takeValid(p, rows, total)
	}

	// The values of a page of ids are in the dictionary.
	source := &p.col
	ids := []int32(nil)
	if p.ids != nil {
		source, ids = dict, p.ids
	}

	// Rows without gaps can be copied at once.
	consecutive := ids == nil && int(rows[len(rows)-1]-rows[0]) == len(rows)-1
	width := o.column.Type.Width()

	switch o.column.Type.Layout() {
	case schema.Bits:
		for i, row := range rows {
			o.values[(o.rows+i)>>3] |= bit(source.Values, int(row)) << ((o.rows + i) & 7)
		}
	case schema.Bytes:
		if o.rows == 0 && source.Rows > 0 { // reserve the first page's mean size plus a quarter, so values rarely move
			o.values = make([]byte, 0, min(total*(len(source.Values)/source.Rows+1), 2*batchColumnBytes)*5/4+slack)
		}
		o.takeBytes(source, p, ids, rows)
	case schema.Fixed8:
		o.values = takeFixed[uint64](o.values, source.Values, ids, rows, consecutive, width)
	case schema.Fixed4:
		o.values = takeFixed[uint32](o.values, source.Values, ids, rows, consecutive, width)
	case schema.Fixed16:
		o.values = takeFixed[[2]uint64](o.values, source.Values, ids, rows, consecutive, width)
	default: // 1 or 2 bytes
		for _, row := range rows {
			if ids != nil {
				row = uint32(ids[row])
			}
			o.values = append(o.values, source.Values[int(row)*width:int(row)*width+width]...)
		}
	}
	o.rows += len(rows)
}

// takeSparse is take for a few rows of a sparse page. It takes each value on its own, because few
// of the rows have one, and they are rarely adjacent.
func (o *columnOut) takeSparse(p *page, dict *batch.Column, rows []uint32, total int) {
	for _, row := range rows {
		if at, ok := p.positionOf(int(row)); ok {
			o.take(p, dict, []uint32{uint32(at)}, total)
		} else {
			o.appendNulls(1, total)
		}
	}
}

// appendNulls appends n nulls. total is the most rows that the column will have.
func (o *columnOut) appendNulls(n, total int) {
	o.allowNulls(total)
	if o.column.Type.Layout() == schema.Bytes {
		o.values = slices.Grow(o.values, slack)
		for range n {
			o.offsets = append(o.offsets, int32(len(o.values)))
		}
	} else if o.column.Type.Layout() != schema.Bits {
		o.values = append(o.values, make([]byte, n*o.column.Type.Width())...)
	}
	o.rows += n
	o.nulls += n
}

// allowNulls creates the validity bitmap, unless it exists.
func (o *columnOut) allowNulls(total int) {
	if o.valid == nil {
		o.valid = make([]byte, (total+7)/8, (total+7)/8+slack)
		setBits(o.valid, 0, o.rows)
	}
}

func (o *columnOut) takeValid(p *page, rows []uint32, total int) {
	o.allowNulls(total)
	if p.col.Nulls == 0 {
		setBits(o.valid, o.rows, len(rows))
		return
	}
	for i, r := range rows {
		v := bit(p.col.Valid, int(r))
		o.valid[(o.rows+i)>>3] |= v << ((o.rows + i) & 7)
		o.nulls += int(1 - v)
	}
}

func takeFixed[T uint32 | uint64 | [2]uint64](dst, src []byte, ids []int32, rows []uint32, run bool, w int) []byte {
	if run {
		return append(dst, src[int(rows[0])*w:(int(rows[0])+len(rows))*w]...)
	}
	n := len(dst)
	dst = dst[:n+len(rows)*w]
	out, in := view[T](dst[n:]), view[T](src)
	if ids != nil {
		for i, r := range rows {
			out[i] = in[ids[r]]
		}
		return dst
	}
	for i, r := range rows {
		out[i] = in[r]
	}
	return dst
}

func (o *columnOut) takeBytes(from *batch.Column, p *page, ids []int32, rows []uint32) {
	off := from.Offsets
	if ids == nil && int(rows[len(rows)-1]-rows[0]) == len(rows)-1 {
		first, next := off[rows[0]], off[rows[len(rows)-1]+1]
		delta := int32(len(o.values)) - first
		o.values = append(o.values, from.Values[first:next]...)
		for _, v := range off[rows[0]+1 : rows[len(rows)-1]+2] {
			o.offsets = append(o.offsets, v+delta)
		}
		return
	}
	for _, r := range rows {
		if ids != nil && !p.col.IsNull(int(r)) {
			id := ids[r]
			o.values = append(o.values, from.Values[off[id]:off[id+1]]...)
		} else if ids == nil {
			o.values = append(o.values, from.Values[off[r]:off[r+1]]...)
		}
		o.offsets = append(o.offsets, int32(len(o.values)))
	}
}
