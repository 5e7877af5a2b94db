package deletion

// The deletion vector, which holds the delete times of a rowset's rows and is read without locks.

import (
	"bytes"
	"math"
	"math/bits"
	"sync/atomic"
	"unsafe"
)

// Timestamp is store.Timestamp.
type Timestamp = int64

// EndOfTime is after every deletion.
const EndOfTime = Timestamp(math.MaxInt64)

// Row is the delete time of one row.
type Row struct {
	Number uint32
	At     Timestamp
}

// Vector is a deletion vector: the delete time of each dead row of a rowset. It has a single
// writer, the goroutine that applies entries or the one that builds the rowset. Readers need no
// lock: a reader at T ignores deletions after T, and those up to T were recorded before it started.
//
// It is a fixed-shape tree over row numbers, whose leaves hold pages of 256 rows. Only branches
// with a deletion are allocated. A page has one bit per row, the time of its first deletion, and a
// list of the deletions at other times. A row's delete time never changes once it is set.
type Vector struct {
	root      atomic.Pointer[branch[branch[branch[deletionLeaf]]]]
	count     atomic.Int64 // excludes the rows that only truncated covers
	bytes     atomic.Int64 // approximate memory use
	earliest  atomic.Int64 // the earliest delete time, or 0
	truncated atomic.Int64 // the delete time of all other rows, or 0; only for a DiskRowSet
}

const (
	branchBits = 7 // bits of a row number, most significant first
	leafBits   = 3
	pageBits   = 8
	pageRows   = 1 << pageBits
	leafShift  = leafBits + pageBits

	deletionItemBytes = 1 + 8
)

// Count returns the number of dead rows, without those that only a truncation covers.
func (d *Vector) Count() int64 { return d.count.Load() }

// Bytes returns the approximate memory of d.
func (d *Vector) Bytes() int64 { return d.bytes.Load() }

// Earliest returns the earliest delete time, or 0 if no row is dead.
func (d *Vector) Earliest() Timestamp { return d.earliest.Load() }

// SetAll marks the live rows in [0, rows) as deleted at t.
func (d *Vector) SetAll(rows uint32, t Timestamp) {
	for row := uint32(0); row < rows && d.count.Load() < int64(rows); row++ {
		d.Set(row, t)
	}
}

// TruncatedAt returns the time of a truncation, or 0.
func (d *Vector) TruncatedAt() Timestamp { return d.truncated.Load() }

// Has reports whether row is deleted.
func (d *Vector) Has(row uint32) bool {
	l := d.leaf(row)
	return (l != nil && l.page(row).has(byte(row))) || d.truncated.Load() != 0
}

// At returns the delete time of row, or 0 if it is alive.
func (d *Vector) At(row uint32) Timestamp {
	truncated := d.truncated.Load() // first, because no row is set after it
	if l := d.leaf(row); l != nil && l.page(row).has(byte(row)) {
		return l.page(row).at(byte(row))
	}
	return truncated
}

// AnyBy reports whether a row was deleted at or before t.
func (d *Vector) AnyBy(t Timestamp) bool {
	earliest := d.earliest.Load()
	return earliest != 0 && earliest <= t
}

// Set marks row as deleted at t, and reports whether it was alive before. A dead row keeps its
// delete time.
func (d *Vector) Set(row uint32, t Timestamp) bool {
	upper := allocate(d, allocate(d, &d.root).child(row, 2))
	lower := allocate(d, upper.child(row, 1))
	p := allocate(d, lower.child(row, 0)).page(row)
	if p.has(byte(row)) || d.truncated.Load() != 0 {
		return false
	}
	if !d.AnyBy(t) {
		d.earliest.Store(t)
	}
	if grown := p.add(byte(row), t); grown > 0 {
		d.bytes.Add(int64(grown))
	}
	d.count.Add(1)
	return true
}

// Truncate marks all live rows as deleted at t, in constant time and memory.
func (d *Vector) Truncate(t Timestamp) {
	d.earliest.CompareAndSwap(0, t)
	d.truncated.CompareAndSwap(0, t)
}

// Between calls f, in row order, for each row in [first, end) whose delete time is in (since,
// upTo].
func (d *Vector) Between(first, end uint64, since, upTo Timestamp, f func(row uint32, t Timestamp)) {
	if !d.AnyBy(upTo) {
		return
	}
	if truncated := d.truncated.Load(); truncated != 0 && since < truncated && truncated <= upTo {
		for row := first; row < end; row++ {
			if t := d.At(uint32(row)); since < t {
				f(uint32(row), t)
			}
		}
		return
	}
	d.pages(first, end, func(base uint64, p *deletionPage) {
		if p.latest.Load() <= since {
			return
		}
		for k, word := range p.between(since, upTo) {
			for ; word != 0; word &= word - 1 {
				if row := base + uint64(64*k+bits.TrailingZeros64(word)); first <= row && row < end {
					f(uint32(row), p.at(byte(row)))
				}
			}
		}
	})
}

// After returns a copy with only the deletions after since. The caller must be the writer.
func (d *Vector) After(rows uint64, since Timestamp) *Vector {
	out := &Vector{}
	truncated := d.truncated.Load()
	upTo := Timestamp(math.MaxInt64)
	if truncated != 0 {
		upTo = truncated - 1
	}
	d.Between(0, rows, since, upTo, func(row uint32, t Timestamp) { out.Set(row, t) })
	if truncated > since {
		out.Truncate(truncated)
	}
	return out
}

// Span calls f, in row order, for each row in [first, end) that was deleted at or before upTo.
func (d *Vector) Span(first, end uint64, upTo Timestamp, f func(row uint32, t Timestamp)) {
	d.Between(first, end, math.MinInt64, upTo, f)
}

// Each calls f, in row order, for each row in [0, rows) that was deleted at or before upTo.
func (d *Vector) Each(rows uint32, upTo Timestamp, f func(row uint32, t Timestamp)) {
	d.Span(0, uint64(rows), upTo, f)
}

// Mask clears the bits of rows that were dead at t; bit i of selection is row first+i.
func (d *Vector) Mask(first int, selection []uint64, t Timestamp) {
	if !d.AnyBy(t) {
		return
	}
	if truncated := d.truncated.Load(); truncated != 0 && truncated <= t {
		clear(selection)
		return
	}
	end := min(uint64(first)+uint64(len(selection))*64, 1<<32)
	d.pages(uint64(first), end, func(base uint64, p *deletionPage) {
		dead := p.between(math.MinInt64, t)
		ClearBits(selection, dead[:], int(base)-first)
	})
}

// ClearBits clears bit offset+i of selection, if it exists, for each bit i of set.
func ClearBits(selection, set []uint64, offset int) {
	words, shift := offset>>6, offset&63
	for i := max(0, -words-1); i < len(set) && words+i < len(selection); i++ {
		if at := words + i; at >= 0 {
			selection[at] &^= set[i] << shift
		}
		if at := words + i + 1; at < len(selection) {
			selection[at] &^= set[i] >> (64 - shift)
		}
	}
}

// leaf returns the leaf that covers row, or nil if it has no deletions.
func (d *Vector) leaf(row uint32) *deletionLeaf {
	root := d.root.Load()
	if root == nil {
		return nil
	}
	upper := root.child(row, 2).Load()
	if upper == nil {
		return nil
	}
	lower := upper.child(row, 1).Load()
	if lower == nil {
		return nil
	}
	return lower.child(row, 0).Load()
}

// allocate returns a node of d's tree, and creates it if necessary.
func allocate[T any](d *Vector, p *atomic.Pointer[T]) *T {
	if c := p.Load(); c != nil {
		return c
	}
	c := new(T)
	p.Store(c)
	d.bytes.Add(int64(unsafe.Sizeof(*c)))
	return c
}

// pages calls f for each page that has deletions and overlaps [first, end). base is the page's
// first row.
func (d *Vector) pages(first, end uint64, f func(base uint64, p *deletionPage)) {
	for base := first &^ (pageRows - 1); base < end; base += pageRows {
		l := d.leaf(uint32(base))
		if l == nil {
			base |= (1<<leafBits - 1) * pageRows
		} else if p := l.page(uint32(base)); p.first.Load() != 0 {
			f(base, p)
		}
	}
}

type branch[T any] [1 << branchBits]atomic.Pointer[T]

// child returns the pointer that covers row. Level 0 has the leaves.
func (b *branch[T]) child(row uint32, level int) *atomic.Pointer[T] {
	return &b[row>>(leafShift+level*branchBits)&(1<<branchBits-1)]
}

type deletionLeaf [1 << leafBits]deletionPage

func (l *deletionLeaf) page(row uint32) *deletionPage { return &l[row>>pageBits&(1<<leafBits-1)] }

// deletionPage covers pageRows rows. A bit of dead is set only after the other fields include the
// row's time, so readers load the bits first.
type deletionPage struct {
	dead   [pageRows / 64]atomic.Uint64
	first  atomic.Int64 // the delete time of the dead rows that list lacks; 0 if none is dead
	latest atomic.Int64
	list   atomic.Pointer[deletionList]
}

func (p *deletionPage) has(row byte) bool { return p.dead[row/64].Load()>>(row%64)&1 != 0 }

// at returns the delete time of a dead row.
func (p *deletionPage) at(row byte) Timestamp {
	rows, times := p.list.Load().items()
	if i := bytes.IndexByte(rows, row); i >= 0 {
		return times[i]
	}
	return p.first.Load()
}

// add records the deletion of a live row, and returns the number of bytes by which the page grew.
func (p *deletionPage) add(row byte, t Timestamp) (grown int) {
	if first := p.first.Load(); first == 0 {
		p.first.Store(t)
	} else if first != t {
		grown = p.addToList(row, t)
	}
	if t > p.latest.Load() {
		p.latest.Store(t)
	}
	p.dead[row/64].Or(1 << (row % 64))
	return grown
}

func (p *deletionPage) addToList(row byte, t Timestamp) (grown int) {
	l := p.list.Load()
	rows, times := l.items()
	n := len(rows)
	if n == cap(rows) {
		l = newDeletionList(min((n+n/3+8)&^7, pageRows))
		moreRows, moreTimes := l.items()
		rows, times = append(moreRows, rows...), append(moreTimes, times...)
		l.n.Store(int32(n))
		p.list.Store(l)
		grown = (cap(rows)-n)*deletionItemBytes + 8
	}
	rows[:n+1][n], times[:n+1][n] = row, t
	l.n.Store(int32(n + 1))
	return grown
}

// between returns the rows whose delete times are in (since, upTo].
func (p *deletionPage) between(since, upTo Timestamp) (rows [pageRows / 64]uint64) {
	if first := p.first.Load(); since < first && first <= upTo {
		for i := range rows {
			rows[i] = p.dead[i].Load()
		}
	}
	listed, times := p.list.Load().items()
	for i, t := range times {
		row := listed[i]
		if since < t && t <= upTo {
			rows[row/64] |= 1 << (row % 64)
		} else {
			rows[row/64] &^= 1 << (row % 64)
		}
	}
	return rows
}

// deletionList holds a page's deletions in the order in which they were recorded. The first n are
// valid. A full list is replaced by a longer copy.
//
// It is the header of one allocation without pointers, in which size rows and size times follow.
// Random updates create a list for every page, and with slices, each would be three objects for the
// garbage collector and three cache misses.
type deletionList struct {
	n    atomic.Int32
	size int32 // a multiple of 8
}

func newDeletionList(size int) *deletionList {
	words := make([]uint64, 1+size/8+size)
	l := (*deletionList)(unsafe.Pointer(&words[0]))
	l.size = int32(size)
	return l
}

// items returns the valid items, with the list's capacity. l may be nil.
func (l *deletionList) items() (rows []byte, times []Timestamp) {
	if l == nil {
		return nil, nil
	}
	n := l.n.Load()
	rows = unsafe.Slice((*byte)(unsafe.Add(unsafe.Pointer(l), 8)), l.size)
	times = unsafe.Slice((*Timestamp)(unsafe.Add(unsafe.Pointer(l), 8+l.size)), l.size)
	return rows[:n], times[:n]
}
