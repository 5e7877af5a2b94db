package store

// Copies selected rows of several batches into a new batch.

import (
	"slices"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// slackBytes is the zeroed padding after a gathered buffer. Word-sized reads may run past the end.
const slackBytes = 64

// gather copies the given columns of rows of several batches into a new batch. A column that a batch
// lacks is filled as by rowset.Fill.
func gather(columns []schema.Column, batches []*batch.Batch, refs []batch.Ref) *batch.Batch {
	out := &batch.Batch{Rows: len(refs), Columns: make([]batch.Column, len(columns))}
	in := make([]*batch.Column, len(batches))
	for i, c := range columns {
		nulls, sparse, byCell := false, false, false
		for k, b := range batches {
			in[k] = b.Find(i, c.ID)
			if in[k] == nil || in[k].Sparse.IsSpilled() {
				byCell = true
				continue
			}
			nulls, sparse = nulls || in[k].Nulls > 0, sparse || in[k].Sparse != nil
		}
		o := &out.Columns[i]
		if byCell || sparse && c.Type.Layout() != schema.Bytes {
			*o = gatherCells(c, in, refs)
			continue
		}
		*o = batch.Column{ID: c.ID, Type: c.Type, Rows: len(refs)}
		if nulls {
			gatherNulls(o, in, refs)
		}
		switch c.Type.Layout() {
		case schema.Bytes:
			gatherBytes(o, in, refs)
		case schema.Bits:
			o.Values = make([]byte, (len(refs)+7)/8, (len(refs)+7)/8+slackBytes)
			for k, r := range refs {
				if in[r.Batch].Bit(int(r.Row)) {
					o.Values[k>>3] |= 1 << (k & 7)
				}
			}
		case schema.Fixed1:
			o.Values = gatherFixed[int8](in, refs)
		case schema.Fixed2:
			o.Values = gatherFixed[int16](in, refs)
		case schema.Fixed4:
			o.Values = gatherFixed[int32](in, refs)
		case schema.Fixed8:
			o.Values = gatherFixed[int64](in, refs)
		default:
			o.Values = gatherFixed[[16]byte](in, refs)
		}
	}
	return out
}

// viewForGather is rowset.FillSparse without the columns that b lacks. Adding them to each of thousands of
// small entries would take fifty times the memory of these.
func viewForGather(b *batch.Batch, columns []schema.Column) *batch.Batch {
	view := &batch.Batch{Rows: b.Rows, Columns: make([]batch.Column, 0, min(len(b.Columns), len(columns)))}
	for i := range columns {
		if c := b.Find(i, columns[i].ID); c != nil {
			view.Columns = append(view.Columns, *c.As(columns[i].Type))
		}
	}
	return view
}

// gatheredBytes returns the size of a row in the result of gather.
func gatheredBytes(b *batch.Batch, row uint32) (n int64) {
	for i := range b.Columns {
		c, at := &b.Columns[i], row
		offsets := c.Stored().Offsets
		if offsets == nil {
			n += int64(c.Type.Width())
			continue
		}
		n += 4
		if c.IsNull(int(row)) {
			continue
		}
		if c.Sparse != nil {
			at, n = c.Sparse.Index(row), n+int64(len(c.Sparse.Prefix))
		}
		n += int64(offsets[at+1] - offsets[at])
	}
	return n
}

// gatherCells gathers a column that is missing or spilled in some batch, or of fixed width and sparse.
func gatherCells(c schema.Column, in []*batch.Column, refs []batch.Ref) batch.Column {
	out := &batch.NewBuilder([]schema.Column{c}, len(refs)).Columns[0]
	missing := &rowset.Fill(&batch.Batch{Rows: 1}, []schema.Column{c}).Columns[0]
	for _, r := range refs {
		if from := in[r.Batch]; from == nil {
			out.AppendCell(missing, 0)
		} else if from.IsNull(int(r.Row)) {
			out.AppendNull()
		} else {
			out.AppendCell(from, int(r.Row))
		}
	}
	return out.View()
}

func gatherFixed[T int8 | int16 | int32 | int64 | [16]byte](in []*batch.Column, refs []batch.Ref) []byte {
	views := make([][]T, len(in))
	for k, c := range in {
		views[k] = batch.View[T](c.Values, c.Rows)
	}
	out := make([]T, len(refs), len(refs)+slackBytes)
	for k, r := range refs {
		out[k] = views[r.Batch][r.Row]
	}
	return batch.BytesOf(out)
}

func gatherNulls(o *batch.Column, in []*batch.Column, refs []batch.Ref) {
	valid := make([]byte, (len(refs)+7)/8, (len(refs)+7)/8+slackBytes)
	for k, r := range refs {
		if in[r.Batch].IsNull(int(r.Row)) {
			o.Nulls++
		} else {
			valid[k>>3] |= 1 << (k & 7)
		}
	}
	if o.Nulls > 0 {
		o.Valid = valid
	}
}

// gatherBytes finds all values before it copies any, so that their cache misses overlap.
func gatherBytes(o *batch.Column, in []*batch.Column, refs []batch.Ref) {
	type text struct {
		offsets        []int32
		values, prefix []byte
	}
	views := make([]text, len(in))
	for k, c := range in {
		views[k] = (text{offsets: c.Stored().Offsets, values: c.Stored().Values})
		if c.Sparse != nil {
			views[k].prefix = c.Sparse.Prefix
		}
	}
	o.Offsets = make([]int32, len(refs)+1)
	starts, total := make([]int32, len(refs)), int32(0)
	for k, r := range refs {
		if !o.IsNull(k) {
			if s := in[r.Batch].Sparse; s != nil {
				r.Row = s.Index(r.Row)
			}
			v := &views[r.Batch]
			starts[k] = v.offsets[r.Row]
			total += int32(len(v.prefix)) + v.offsets[r.Row+1] - v.offsets[r.Row]
		}
		o.Offsets[k+1] = total
	}
	out := slices.Grow([]byte(nil), int(total)+slackBytes)
	for k, r := range refs {
		if v, n := &views[r.Batch], int(o.Offsets[k+1]-o.Offsets[k]); n > 0 {
			out = append(append(out, v.prefix...), v.values[starts[k]:][:n-len(v.prefix)]...)
		}
	}
	o.Values = out
}
