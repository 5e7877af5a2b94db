package gather

// Copies selected rows of several batches into a new batch.

import (
	"math/bits"
	"slices"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// SlackBytes is the zeroed padding after a gathered buffer. Word-sized reads may run past the end.
const SlackBytes = 64

// Rows copies the given columns of rows of several batches into a new batch. A column that a batch
// lacks is filled as by rowset.Fill.
func Rows(columns []schema.Column, batches []*batch.Batch, refs []batch.Ref) *batch.Batch {
	out := &batch.Batch{Rows: len(refs), Columns: make([]batch.Column, len(columns))}
	in := make([]*batch.Column, len(batches))
	for i, column := range columns {
		// The loops for each layout need the column in memory in every batch, and only the one for
		// bytes can read a sparse column. Any other case is copied cell by cell.
		var hasNulls, isSparse, byCell bool
		for k, b := range batches {
			in[k] = b.Find(i, column.ID)
			if in[k] == nil || in[k].Sparse.IsSpilled() {
				byCell = true
				continue
			}
			hasNulls = hasNulls || in[k].Nulls > 0
			isSparse = isSparse || in[k].Sparse != nil
		}
		to := &out.Columns[i]
		if byCell || (isSparse && column.Type.Layout() != schema.Bytes) {
			*to = gatherCells(column, in, refs)
			continue
		}

		// The nulls come before the values, because gatherBytes skips the rows that are null.
		*to = batch.Column{ID: column.ID, Type: column.Type, Rows: len(refs)}
		if hasNulls {
			gatherNulls(to, in, refs)
		}
		switch column.Type.Layout() {
		case schema.Bytes:
			gatherBytes(to, in, refs)
		case schema.Bits:
			to.Values = make([]byte, (len(refs)+7)/8, (len(refs)+7)/8+SlackBytes)
			for k, ref := range refs {
				if in[ref.Batch].Bit(int(ref.Row)) {
					to.Values[k>>3] |= 1 << (k & 7)
				}
			}
		case schema.Fixed1:
			to.Values = gatherFixed[int8](in, refs)
		case schema.Fixed2:
			to.Values = gatherFixed[int16](in, refs)
		case schema.Fixed4:
			to.Values = gatherFixed[int32](in, refs)
		case schema.Fixed8:
			to.Values = gatherFixed[int64](in, refs)
		default:
			to.Values = gatherFixed[[16]byte](in, refs)
		}
	}
	return out
}

// View is rowset.FillSparse without the columns that b lacks. Adding them to each of thousands of
// small entries would take fifty times the memory of these.
func View(b *batch.Batch, columns []schema.Column) *batch.Batch {
	view := &batch.Batch{Rows: b.Rows, Columns: make([]batch.Column, 0, min(len(b.Columns), len(columns)))}
	for i := range columns {
		if c := b.Find(i, columns[i].ID); c != nil {
			view.Columns = append(view.Columns, *c.As(columns[i].Type))
		}
	}
	return view
}

// RowBytes returns the size of a row in the result of Rows.
func RowBytes(b *batch.Batch, row uint32) (n int64) {
	for i := range b.Columns {
		c := &b.Columns[i]
		at := row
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
			at = c.Sparse.Index(row)
			n += int64(len(c.Sparse.Prefix))
		}
		n += int64(offsets[at+1] - offsets[at])
	}
	return n
}

// AppendSelected appends a Ref for each selected row of the batch with index at.
func AppendSelected(refs []batch.Ref, selection []uint64, at uint32) []batch.Ref {
	for i, w := range selection {
		for ; w != 0; w &= w - 1 {
			refs = append(refs, batch.Ref{Batch: at, Row: uint32(i*64 + bits.TrailingZeros64(w))})
		}
	}
	return refs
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
	out := make([]T, len(refs), len(refs)+SlackBytes)
	for k, r := range refs {
		out[k] = views[r.Batch][r.Row]
	}
	return batch.BytesOf(out)
}

func gatherNulls(to *batch.Column, in []*batch.Column, refs []batch.Ref) {
	valid := make([]byte, (len(refs)+7)/8, (len(refs)+7)/8+SlackBytes)
	for k, ref := range refs {
		if in[ref.Batch].IsNull(int(ref.Row)) {
			to.Nulls++
		} else {
			valid[k>>3] |= 1 << (k & 7)
		}
	}
	if to.Nulls > 0 {
		to.Valid = valid
	}
}

// gatherBytes finds all values before it copies any, so that their cache misses overlap.
func gatherBytes(to *batch.Column, in []*batch.Column, refs []batch.Ref) {
	type text struct {
		offsets        []int32
		values, prefix []byte
	}
	views := make([]text, len(in))
	for k, column := range in {
		views[k] = text{offsets: column.Stored().Offsets, values: column.Stored().Values}
		if column.Sparse != nil {
			views[k].prefix = column.Sparse.Prefix
		}
	}

	// This pass reads only offsets. It also yields the total size, so the values need one
	// allocation.
	to.Offsets = make([]int32, len(refs)+1)
	starts := make([]int32, len(refs))
	total := int32(0)
	for k, ref := range refs {
		if !to.IsNull(k) {
			if sparse := in[ref.Batch].Sparse; sparse != nil {
				ref.Row = sparse.Index(ref.Row)
			}
			view := &views[ref.Batch]
			starts[k] = view.offsets[ref.Row]
			total += int32(len(view.prefix)) + view.offsets[ref.Row+1] - view.offsets[ref.Row]
		}
		to.Offsets[k+1] = total
	}

	// A sparse column stores the common prefix of its values only once, so each copy gets it back.
	out := slices.Grow([]byte(nil), int(total)+SlackBytes)
	for k, ref := range refs {
		if view, n := &views[ref.Batch], int(to.Offsets[k+1]-to.Offsets[k]); n > 0 {
			out = append(append(out, view.prefix...), view.values[starts[k]:][:n-len(view.prefix)]...)
		}
	}
	to.Values = out
}
