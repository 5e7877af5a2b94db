package batch

// Lays out the columns of an entry, and gathers the selected rows into them.

import (
	"slices"

	"nyala/store/schema"
)

// gathering is the state for copying a Write's selected rows into its entry. The position of each
// column's buffers is computed first. They are then filled in the order of the refs, not of the
// entry's rows: the input exceeds the CPU caches and so is read sequentially, while the randomly
// written output fits in them.
type gathering struct {
	runs     []run
	places   []uint32
	at       []columnPosition
	sparse   sparseGathering
	packings []packing // by column of the entry
}

// run is the refs [from, to), which all refer to one batch.
type run struct {
	batch      uint32
	from, to   int
	contiguous bool // the rows are adjacent in the batch
}

// columnPosition locates a column's buffers in the entry.
type columnPosition struct {
	nulls, values, offsets int
	length                 int      // size of the values
	null                   int      // number of nulls
	kept                   int      // offset of the kept bitmap, or 0 if no cell is kept
	built                  *Column  // from gatherSparse; all its buffers start at values
	packed                 *packing // its dictionary, or nil
	prefix                 []byte   // what all its values start with, or nil
}

// A Write whose runs are shorter than runMin is filled batch by batch, not column by column. A
// short run's rows are in a block (blocks.go), whose columns span only a few cache lines.
const runMin = 128

// findRuns splits the refs into runs.
func (w *Write) findRuns() {
	runs := w.gathering.runs[:0]
	var last *run
	for i, r := range w.Refs {
		if i == 0 || r.Batch != last.batch {
			runs = append(runs, run{batch: r.Batch, from: i, to: i, contiguous: true})
			last = &runs[len(runs)-1]
		} else {
			last.contiguous = last.contiguous && r.Row == w.Refs[i-1].Row+1
		}
		last.to++
	}
	w.gathering.runs = runs
}

// textLength returns the total length of the values in variable-length column i.
func (w *Write) textLength(i int) (n int) {
	for _, r := range w.gathering.runs {
		offsets := w.Batches[r.batch].Columns[i].Offsets
		refs := w.Refs[r.from:r.to]
		if r.contiguous {
			n += int(offsets[refs[len(refs)-1].Row+1] - offsets[refs[0].Row])
			continue
		}
		for _, ref := range refs {
			n += int(offsets[ref.Row+1] - offsets[ref.Row])
		}
	}
	return n
}

// appendPicked appends the directory and the columns of the selected rows, up to end.
func (w *Write) appendPicked(dst []byte, columns []Column, end int) []byte {
	gathering := &w.gathering
	directory := len(dst)
	dst = dst[:end]
	clear(dst[end-columnsTail:])

	// The buffer is not zeroed, and fill only sets bits. So describe first clears what fill sets.
	for i := range columns {
		entry := dst[directory+i*directoryEntry:][:directoryEntry]
		w.describe(dst, entry, &columns[i], &gathering.at[i])
		if gathering.at[i].kept != 0 {
			w.fillKept(dst, entry, i)
		}
	}

	// Both orders write the same bytes; see runMin. In both, a text's position is known only when
	// all lengths of its column are in place.
	if len(w.Refs) < runMin*len(gathering.runs) {
		for _, run := range gathering.runs {
			for i := range columns {
				w.fill(dst, run, i)
			}
		}
		for i := range columns {
			w.lengthsToOffsets(dst, i)
		}
		for _, run := range gathering.runs {
			for i := range columns {
				w.fillText(dst, run, i)
			}
		}
		return dst
	}

	for i := range columns {
		for _, run := range gathering.runs {
			w.fill(dst, run, i)
		}
		w.lengthsToOffsets(dst, i)
		for _, run := range gathering.runs {
			w.fillText(dst, run, i)
		}
	}
	return dst
}

// layOut computes the positions of the columns in the entry, starting at at, and returns their end.
func (w *Write) layOut(at int, columns []Column) (end int) {
	w.findRuns()
	rows := len(w.Refs)
	gathering := &w.gathering

	// Without Places, the entry has the rows in the order of the refs.
	gathering.places = w.Places
	if gathering.places == nil {
		gathering.places = make([]uint32, rows)
		for i := range gathering.places {
			gathering.places[i] = uint32(i)
		}
	}

	alloc := func(n int) (begin int) {
		begin, at = at, at+(n+7)&^7
		return begin
	}

	w.gathering.at = slices.Grow(w.gathering.at[:0], len(columns))[:len(columns)]
	for i := range columns {
		position := &w.gathering.at[i]
		if w.hasSparse(i) {
			*position = columnPosition{built: w.gatherSparse(i)}
		} else {
			*position = columnPosition{null: w.countNulls(i)}
		}

		// A built column brings its own bitmap, so its count of nulls here is 0.
		if position.null > 0 {
			position.nulls = alloc((rows + 7) / 8)
		}
		if w.keeps(i) {
			position.kept = alloc((rows + 7) / 8)
		}

		switch t := columns[i].Type; {
		case position.built != nil:
			values := position.built.Stored()
			position.length = (len(position.built.Valid)+7)&^7 + (4*len(values.Offsets)+7)&^7 + len(values.Values)
		case t.Layout() == schema.Bytes:
			position.length = w.textLength(i)
			if w.Packs { // before the buffers are placed, because packing changes their sizes
				w.pack(i, position)
			}
			position.offsets = alloc(position.offsetsBytes(rows))
		case t.Layout() == schema.Bits:
			position.length = (rows + 7) / 8
		default:
			position.length = rows * t.Width()
		}
		position.values = alloc(position.length)
	}
	return at + columnsTail
}

func (w *Write) countNulls(i int) (n int) {
	for _, r := range w.gathering.runs {
		c := &w.Batches[r.batch].Columns[i]
		if c.Nulls == 0 {
			continue
		}
		for _, ref := range w.Refs[r.from:r.to] {
			if c.IsNull(int(ref.Row)) {
				n++
			}
		}
	}
	return n
}

// describe writes a column's directory entry, and zeroes its bitmaps and padding.
func (w *Write) describe(dst, d []byte, c *Column, p *columnPosition) {
	clear(d)
	c.describe(d)
	if p.built != nil {
		p.built.appendTo(dst[:p.values], d)
		return
	}
	bits := (len(w.Refs) + 7) / 8
	padded := func(at, n int) {
		clear(dst[at+n : at+(n+7)&^7])
	}
	if p.null > 0 {
		putNulls(d, p.null, p.nulls)
		clear(dst[p.nulls : p.nulls+bits])
		padded(p.nulls, bits)
	}
	if c.Type.Layout() == schema.Bytes {
		putOffsets(d, p.offsets)
		padded(p.offsets, p.offsetsBytes(len(w.Refs)))
		p.putPacked(dst, d)
	}
	if c.Type.Layout() == schema.Bits {
		clear(dst[p.values : p.values+bits])
	}
	putValues(d, p.values, p.length)
	padded(p.values, p.length)
}

// fill copies the values of a run to their positions. For text, it copies only the lengths.
func (w *Write) fill(dst []byte, r run, i int) {
	column := &w.Batches[r.batch].Columns[i]
	position := &w.gathering.at[i]
	places := w.gathering.places[r.from:r.to]
	if position.built != nil {
		return
	}
	refs := w.Refs[r.from:r.to]

	// The bitmap is a validity bitmap, so the rows that are not null set their bits.
	if position.null > 0 {
		nulls := dst[position.nulls:]
		for k, ref := range refs {
			if !column.IsNull(int(ref.Row)) {
				nulls[places[k]>>3] |= 1 << (places[k] & 7)
			}
		}
	}

	out := dst[position.values:]
	switch column.Type.Layout() {
	case schema.Bytes:
		if position.packed != nil {
			return
		}

		// Each length is stored where its row's end offset belongs, so that lengthsToOffsets can
		// sum them in place.
		skip := int32(len(position.prefix))
		lengths := View[int32](dst[position.offsets:], len(w.Refs)+1)[1:]
		for k, ref := range refs {
			lengths[places[k]] = max(column.Offsets[ref.Row+1]-column.Offsets[ref.Row]-skip, 0) // a null has no prefix
		}
	case schema.Bits:
		for k, ref := range refs {
			if column.Bit(int(ref.Row)) {
				out[places[k]>>3] |= 1 << (places[k] & 7)
			}
		}
	case schema.Fixed1:
		fillFixed[uint8](w, out, column, r, places)
	case schema.Fixed2:
		fillFixed[uint16](w, out, column, r, places)
	case schema.Fixed4:
		fillFixed[uint32](w, out, column, r, places)
	case schema.Fixed8:
		fillFixed[uint64](w, out, column, r, places)
	default:
		fillFixed[[16]byte](w, out, column, r, places)
	}
}

func fillFixed[T number](w *Write, dst []byte, c *Column, r run, places []uint32) {
	out, in := View[T](dst, len(w.Refs)), View[T](c.Values, c.Rows)
	if r.contiguous {
		in = in[w.Refs[r.from].Row:]
		for k, place := range places {
			out[place] = in[k]
		}
		return
	}
	for k, ref := range w.Refs[r.from:r.to] {
		out[places[k]] = in[ref.Row]
	}
}

// lengthsToOffsets converts the lengths of text values to offsets.
func (w *Write) lengthsToOffsets(dst []byte, i int) {
	p := &w.gathering.at[i]
	if p.offsets == 0 || p.packed != nil {
		return
	}
	offsets := View[int32](dst[p.offsets:], len(w.Refs)+1)
	total := int32(len(p.prefix))
	offsets[0] = total
	for k := 1; k < len(offsets); k++ {
		total += offsets[k]
		offsets[k] = total
	}
}

// fillText copies the text values of a run.
func (w *Write) fillText(dst []byte, r run, i int) {
	p := &w.gathering.at[i]
	if p.offsets == 0 || p.packed != nil {
		return
	}
	c := &w.Batches[r.batch].Columns[i]
	values := dst[p.values:]
	offsets := View[int32](dst[p.offsets:], len(w.Refs)+1)
	places := w.gathering.places[r.from:r.to]
	skip := int32(len(p.prefix))
	for k, ref := range w.Refs[r.from:r.to] {
		end := c.Offsets[ref.Row+1]
		copy(values[offsets[places[k]]:], c.Values[min(c.Offsets[ref.Row]+skip, end):end])
	}
}
