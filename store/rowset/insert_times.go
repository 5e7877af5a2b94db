package rowset

// Reads the insert times of a rowset's rows.

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"sort"
	"sync"
	"unsafe"
)

// insertTimes locates the insert time of each row. The rows of an entry share one, so they are
// encoded as an ascending table of distinct times and an id per row:
//
//	4 distinct, 1 width of an id in bits, 3 zero, 8 minimum, then uvarint deltas, then ids
//
// After small entries and many compactions, nearly every row has its own time. So not even the
// table is kept in memory, but only marks from which it can be decoded.
type insertTimes struct {
	pieces
	slots    []bytesSlot // by piece
	rows     int
	distinct int
	width    uint
	idsAt    int        // offset of the ids in the section
	marks    []timeMark // for every stride-th id
	stride   int
}

// timeMark is a time of the table, and the offset of the delta to the next.
type timeMark struct {
	time int64
	next int
}

const (
	insertTimesHeader = 16
	timesPiece        = 4 << 10
	// A table has up to timeMarksMax marks, unless they would be more than timeStrideMax apart.
	timeMarksMax  = 2048
	timeStrideMax = 256
)

// timeReader reads the insert times of a file. It is not safe for concurrent use.
type timeReader struct {
	*insertTimes
	keys       *keysFile
	access     access
	ids, table timeWindow
	id         int      // of mark
	mark       timeMark // the time that was decoded last
	order      []uint64 // scratch
}

// timeWindow is a run of verified pieces.
type timeWindow struct {
	at   int
	data []byte // a cached piece, or buf
	buf  []byte
}

var timeReaders = sync.Pool{New: func() any { return new(timeReader) }}

// readTimes returns a reader, which the caller may free. The first use streams the section.
func (k *keysFile) readTimes(a access) (*timeReader, error) {
	t := k.times.Get()
	if t == nil {
		if a == cachedOnly {
			return nil, ErrNotCached
		}
		f, err := k.loadFooter(a)
		if err != nil {
			return nil, err
		}
		t = &insertTimes{rows: f.rows}
		if t.pieces, err = k.sumPieces(f, sectionInsertTimes, timesPiece); err != nil {
			return nil, err
		}
		t.slots = make([]bytesSlot, len(t.sums))
		if err := t.parse(f); err != nil {
			return nil, fmt.Errorf("insert times at %d: %w", t.off, err)
		}
		t = keep(k.cache, k.sharedFile, &k.times, t, int64(unsafe.Sizeof(*t))+int64((4+slotBytes)*len(t.sums)+16*cap(t.marks)))
	}
	r := timeReaders.Get().(*timeReader)
	r.insertTimes = t
	r.keys = k
	r.access = a
	r.mark = t.marks[0]
	return r, nil
}

func (r *timeReader) free() {
	*r = timeReader{ids: timeWindow{buf: r.ids.buf}, table: timeWindow{buf: r.table.buf}, order: r.order}
	timeReaders.Put(r)
}

// parse checks the header and the table, and sets the marks.
func (t *insertTimes) parse(footer *keyFooter) error {
	size := int(footer.sections[sectionInsertTimes].size)
	if size < insertTimesHeader {
		return corrupt("got %d bytes, want at least %d", size, insertTimesHeader)
	}

	// The reader streams, because t is not in the cache yet, and so cannot have pieces below it.
	reader := timeReaders.Get().(*timeReader)
	defer reader.free()
	reader.insertTimes = t
	reader.access = streaming
	header, err := reader.bytes(&reader.table, 0, insertTimesHeader)
	if err != nil {
		return err
	}

	t.distinct = int(binary.LittleEndian.Uint32(header))
	t.width = uint(header[4])
	if n := t.distinct; n < 1 || n > min(t.rows, size) || t.width != widthOf(uint64(n-1)) {
		return corrupt("got %d distinct times with ids of %d bits, want 1 to %d with ids of %d bits",
			n, t.width, min(t.rows, size), widthOf(uint64(n-1)))
	}

	// The ids end the section, so their offset follows from their number and width.
	t.idsAt = size - packedBytes(t.rows, t.width)
	t.stride = min(1+t.distinct/timeMarksMax, timeStrideMax)

	// One pass over the table collects the marks, and checks that the times ascend.
	reader.mark = timeMark{time: int64(binary.LittleEndian.Uint64(header[8:])), next: insertTimesHeader}
	t.marks = make([]timeMark, 0, (t.distinct+t.stride-1)/t.stride)
	for id := 0; id < t.distinct; id += t.stride {
		t.marks = append(t.marks, reader.mark)
		if err := reader.advance(min(id+t.stride, t.distinct-1)); err != nil {
			return err
		}
	}

	if reader.mark.next != t.idsAt {
		return corrupt("got %d bytes of ids, want %d", size-reader.mark.next, size-t.idsAt)
	}
	if t.marks[0].time != footer.firstInsert || reader.mark.time != footer.lastInsert {
		return corrupt("got times from %d to %d, want %d to %d according to the footer",
			t.marks[0].time, reader.mark.time, footer.firstInsert, footer.lastInsert)
	}
	return nil
}

// bytes returns the bytes [from, to) of the section, with packedSlack spare capacity. They are valid
// until the next use of w.
func (r *timeReader) bytes(w *timeWindow, from, to int) ([]byte, error) {
	if from < w.at || to > w.at+len(w.data) {
		if err := r.fill(w, from/timesPiece, (to+timesPiece-1)/timesPiece); err != nil {
			return nil, err
		}
	}
	return w.data[from-w.at : to-w.at], nil
}

// fill moves w to the pieces [first, next).
func (r *timeReader) fill(w *timeWindow, first, next int) error {
	// A streaming reader caches nothing, so it reads ahead to need fewer calls.
	if r.access == streaming {
		next = min(max(next, first+streamBytes/timesPiece/2), len(r.sums))
	}

	// The window stays empty if a read fails.
	w.at = first * timesPiece
	w.data = nil
	size := min(next*timesPiece, r.size) - w.at
	i := first
	w.buf = grow(w.buf, size+packedSlack)
	rest := w.buf[:size]

	// Cached pieces are copied up to the first that is missing. A piece that is the complete window
	// needs no copy.
	for ; i < next; i++ {
		piece := r.slots[i].get()
		if piece == nil {
			break
		}
		if len(piece) == size {
			w.data = piece
			return nil
		}
		rest = rest[copy(rest, piece):]
	}

	// One read is cheaper than several, so it includes any later pieces that are cached.
	if i < next {
		if r.access == cachedOnly {
			return ErrNotCached
		}
		if err := r.read(rest, i*timesPiece); err != nil {
			return fmt.Errorf("section %d: %w", sectionInsertTimes, err)
		}
	}

	for ; i < next && r.access != streaming; i++ {
		n := min(timesPiece, len(rest))
		r.slots[i].offer(r.keys.times.Parent(r.insertTimes), rest[:n], r.access.class())
		rest = rest[n:]
	}

	w.data = w.buf[:size]
	return nil
}

// advance decodes the table up to id, which is at most a stride ahead.
func (r *timeReader) advance(id int) error {
	if id == r.id {
		return nil
	}
	d, err := r.bytes(&r.table, r.mark.next, min(r.mark.next+(id-r.id)*binary.MaxVarintLen64, r.size))
	for ; err == nil && r.id < id; r.id++ {
		delta, n := binary.Uvarint(d)
		if n <= 0 || r.mark.time+int64(delta) <= r.mark.time {
			return corrupt("got a table of %d, want %d", r.id+1, r.distinct)
		}
		r.mark = timeMark{time: r.mark.time + int64(delta), next: r.mark.next + n}
		d = d[n:]
	}
	return err
}

// timeOf returns a time of the table. It is fastest for ascending ids.
func (r *timeReader) timeOf(id int) (int64, error) {
	if m := int(uint32(id) / uint32(r.stride)); id < r.id || m*r.stride > r.id {
		r.id, r.mark = m*r.stride, r.marks[m]
	}
	err := r.advance(id)
	return r.mark.time, err
}

// countUntil returns the number of times of the table that are at most t.
func (r *timeReader) countUntil(t int64) (int, error) {
	m := sort.Search(len(r.marks), func(i int) bool { return r.marks[i].time > t })
	for id := max(m-1, 0) * r.stride; id < r.distinct; id++ {
		if next, err := r.timeOf(id); err != nil || next > t {
			return id, err
		}
	}
	return r.distinct, nil
}

// idsOf returns the ids of the rows [first, next), of which there must be some. The caller may
// change the result, which is valid until the next call.
func (r *timeReader) idsOf(first, next int) ([]uint64, error) {
	r.order = grow(r.order, next-first)
	ids := r.order
	skip := first & 7
	if r.width == 0 {
		clear(ids)
		return ids, nil
	}
	b, err := r.bytes(&r.ids, r.idsAt+packedBytes(first-skip, r.width), r.idsAt+packedBytes(next, r.width))
	if err != nil {
		return nil, err
	}
	p := packed{b[:len(b)+packedSlack], r.width}
	most := uint64(0)
	for i := range ids {
		ids[i] = p.at(skip + i)
		most = max(most, ids[i])
	}
	if most >= uint64(r.distinct) {
		return nil, corrupt("insert times of rows %d to %d: got id %d, want less than %d", first, next, most, r.distinct)
	}
	return ids, nil
}

// appendTimes appends the insert times of the rows [first, next).
func (r *timeReader) appendTimes(dst []int64, first, next int) ([]int64, error) {
	for dst = slices.Grow(dst, next-first); first < next; first += scanBatchRows {
		ids, err := r.idsOf(first, min(next, first+scanBatchRows))
		if err != nil {
			return dst, err
		}
		for i := range ids {
			ids[i] = ids[i]<<32 | uint64(i)
		}
		if r.stride > 1 {
			slices.Sort(ids) // so that each piece of the table is read once
		}
		out := dst[len(dst) : len(dst)+len(ids)]
		for _, id := range ids {
			if out[uint32(id)], err = r.timeOf(int(id >> 32)); err != nil {
				return dst, err
			}
		}
		dst = dst[:len(dst)+len(ids)]
	}
	return dst, nil
}

// AppendInsertTimes appends the insert times of the rows [first, next).
func (h *Handle) AppendInsertTimes(dst []int64, first, next int) ([]int64, error) {
	k := &h.keys
	if first < 0 || first > next || next > k.rows {
		return dst, k.named(fmt.Errorf("insert times: got rows %d to %d, want a part of 0 to %d", first, next, k.rows))
	}
	r, err := k.readTimes(forWrite)
	if err == nil {
		defer r.free()
		dst, err = r.appendTimes(dst, first, next)
	}
	return dst, k.named(err)
}

// timeFilter selects the rows whose insert times are in [first, last].
type timeFilter struct {
	keys        *keysFile
	first, last int64
	reader      *timeReader // nil before the first rows
	low, count  uint64      // the ids that pass
}

// idsOf is timeReader.idsOf. It also sets low and count.
func (f *timeFilter) idsOf(first, next int, a access) ([]uint64, error) {
	if f.reader == nil {
		r, err := f.keys.readTimes(a)
		if err != nil {
			return nil, err
		}
		low := 0
		high, err := r.countUntil(f.last)
		if err == nil && f.first > math.MinInt64 {
			low, err = r.countUntil(f.first - 1)
		}
		if err != nil {
			r.free()
			return nil, err
		}
		f.reader = r
		f.low, f.count = uint64(low), uint64(max(0, high-low))
	}
	f.reader.access = a
	return f.reader.idsOf(first, next)
}

// apply clears the bits of the other rows in [first, next). Bit 0 is row first.
func (f *timeFilter) apply(first, next int, selection []uint64, a access) error {
	ids, err := f.idsOf(first, next, a)
	for w := 0; w*64 < len(ids); w++ {
		var pass uint64
		for i, id := range ids[w*64 : min(w*64+64, len(ids))] {
			pass |= uint64(oneIf(id-f.low < f.count)) << (i & 63)
		}
		selection[w] &= pass
	}
	return f.keys.named(err)
}

// close frees the reader. f may be nil.
func (f *timeFilter) close() {
	if f != nil && f.reader != nil {
		f.reader.free()
		f.reader = nil
	}
}

// BornIn returns the rows with insert times in [first, last]. They are ascending, or sorted by
// insert time and key if byInsertTime is true.
func (r *RowSet) BornIn(first, last int64, byInsertTime bool) (rows []uint32, err error) {
	if least, greatest := r.Births(); greatest < first || least > last {
		return nil, nil
	}
	f := timeFilter{keys: r.keys, first: first, last: last}
	defer f.close()
	var order []uint64 // an id in the high half, and a row in the low
	for at := 0; at < r.Rows(); at += scanBatchRows {
		ids, err := f.idsOf(at, min(at+scanBatchRows, r.Rows()), streaming)
		if err != nil {
			return nil, r.keys.named(err)
		}
		for i, id := range ids {
			switch {
			case id-f.low >= f.count:
			case byInsertTime:
				order = append(order, id<<32|uint64(at+i))
			default:
				rows = append(rows, uint32(at+i))
			}
		}
	}
	slices.Sort(order)
	for _, o := range order {
		rows = append(rows, uint32(o))
	}
	return rows, nil
}
