package store

// The deletion vector, which holds the delete times of a rowset's rows and is read without locks.

import (
	"bytes"
	"cmp"
	"math"
	"math/bits"
	"sync/atomic"
)

// deletions is a deletion vector: the delete time of each dead row of a rowset. It has a single
// writer, the goroutine that applies entries or the one that builds the rowset. Readers need no
// lock: a reader at T ignores deletions after T, and those up to T were recorded before it started.
//
// It is a fixed-shape tree over row numbers, whose leaves hold pages of 256 rows. Only branches
// with a deletion are allocated. A page has one bit per row, but stores times only for dead rows:
// random updates soon touch every page, and a time for every row would take more memory than its
// key. A row's delete time never changes once it is set.
type deletions struct {
	top   [1 << topBits]atomic.Pointer[deletionMid]
	count atomic.Int64
	bytes atomic.Int64 // approximate memory use
}

const (
	topBits  = 8 // bits of a row number, most significant first
	midBits  = 8
	leafBits = 8
	pageBits = 8

	pageRows = 1 << pageBits

	deletionPageBytes = 48 + 64 // a page and its list header
	deletionListBytes = 1 + 8   // one list element
)

type deletionMid [1 << midBits]atomic.Pointer[deletionLeaf]
type deletionLeaf [1 << leafBits]deletionPage

// deletionPage covers pageRows rows. A bit of dead is set only after latest and list include the
// row's time.
type deletionPage struct {
	dead   [pageRows / 64]atomic.Uint64
	latest atomic.Int64
	list   atomic.Pointer[deletionList]
}

// deletionList holds a page's deletions in the order in which they were recorded. The first n are
// valid. A full list is replaced by a longer copy.
type deletionList struct {
	n     atomic.Int32
	rows  []byte
	times []Timestamp
}

func (p *deletionPage) has(row byte) bool { return p.dead[row/64].Load()>>(row%64)&1 != 0 }

// at returns the delete time of a dead row.
func (p *deletionPage) at(row byte) Timestamp {
	l := p.list.Load()
	return l.times[bytes.IndexByte(l.rows[:l.n.Load()], row)]
}

// add records the deletion of a live row, and returns the number of bytes by which the page grew.
func (p *deletionPage) add(row byte, t Timestamp) (grown int) {
	l := p.list.Load()
	if l == nil {
		l, grown = &noDeletions, deletionPageBytes
	}
	n := int(l.n.Load())
	if n == len(l.rows) {
		size := min((n+n/4+8)&^7, pageRows)
		longer := &deletionList{rows: make([]byte, size), times: make([]Timestamp, size)}
		copy(longer.rows, l.rows)
		copy(longer.times, l.times)
		longer.n.Store(int32(n))
		p.list.Store(longer)
		l, grown = longer, grown+(size-n)*deletionListBytes
	}
	l.rows[n], l.times[n] = row, t
	l.n.Store(int32(n + 1))
	if t > p.latest.Load() {
		p.latest.Store(t)
	}
	p.dead[row/64].Or(1 << (row % 64))
	return grown
}

// noDeletions is the initial list of every page. It has no capacity, so it is never modified.
var noDeletions deletionList

// leaf returns the leaf that covers row, or nil if it has no deletions.
func (d *deletions) leaf(row uint32) *deletionLeaf {
	mid := d.top[row>>(32-topBits)].Load()
	if mid == nil {
		return nil
	}
	return mid[row>>(leafBits+pageBits)&(1<<midBits-1)].Load()
}

func (l *deletionLeaf) page(row uint32) *deletionPage { return &l[row>>pageBits&(1<<leafBits-1)] }

// has reports whether row is deleted.
func (d *deletions) has(row uint32) bool {
	l := d.leaf(row)
	return l != nil && l.page(row).has(byte(row))
}

// at returns the delete time of row, or 0 if it is alive.
func (d *deletions) at(row uint32) Timestamp {
	if !d.has(row) {
		return 0
	}
	return d.leaf(row).page(row).at(byte(row))
}

// listOf returns the list to which a deletion of row would be added.
func (d *deletions) listOf(row uint32) *deletionList {
	if l := d.leaf(row); l != nil {
		return cmp.Or(l.page(row).list.Load(), &noDeletions)
	}
	return &noDeletions
}

// set marks row as deleted at t, and reports whether it was alive before. A dead row keeps its
// delete time.
func (d *deletions) set(row uint32, t Timestamp) bool {
	mid := child(&d.top[row>>(32-topBits)])
	p := child(&mid[row>>(leafBits+pageBits)&(1<<midBits-1)]).page(row)
	if p.has(byte(row)) {
		return false
	}
	if grown := p.add(byte(row), t); grown > 0 {
		d.bytes.Add(int64(grown))
	}
	d.count.Add(1)
	return true
}

func child[T any](p *atomic.Pointer[T]) *T {
	if c := p.Load(); c != nil {
		return c
	}
	c := new(T)
	p.Store(c)
	return c
}

// pages calls f for each page that has deletions and overlaps [first, end). base is the page's
// first row.
func (d *deletions) pages(first, end uint64, f func(base uint64, p *deletionPage)) {
	for base := first &^ (pageRows - 1); base < end; base += pageRows {
		l := d.leaf(uint32(base))
		if l == nil {
			base |= (1<<leafBits - 1) * pageRows
		} else if p := l.page(uint32(base)); p.list.Load() != nil {
			f(base, p)
		}
	}
}

// between calls f, in row order, for each row in [first, end) whose delete time is in (since,
// upTo].
func (d *deletions) between(first, end uint64, since, upTo Timestamp, f func(row uint32, t Timestamp)) {
	var place [pageRows]byte // by row: its position in the list
	d.pages(first, end, func(base uint64, p *deletionPage) {
		if p.latest.Load() <= since {
			return
		}
		var found [pageRows / 64]uint64
		l := p.list.Load()
		for i, t := range l.times[:l.n.Load()] {
			if since < t && t <= upTo {
				row := l.rows[i]
				found[row/64] |= 1 << (row % 64)
				place[row] = byte(i)
			}
		}
		for k, word := range found {
			for ; word != 0; word &= word - 1 {
				i := 64*k + bits.TrailingZeros64(word)
				if row := base + uint64(i); first <= row && row < end {
					f(uint32(row), l.times[place[i]])
				}
			}
		}
	})
}

// span calls f, in row order, for each row in [first, end) that was deleted at or before upTo.
func (d *deletions) span(first, end uint64, upTo Timestamp, f func(row uint32, t Timestamp)) {
	d.between(first, end, math.MinInt64, upTo, f)
}

// mask clears the bits of rows that were dead at t; bit i of selection is row first+i.
func (d *deletions) mask(first int, selection []uint64, t Timestamp) {
	if d.count.Load() == 0 {
		return
	}
	rows := uint64(len(selection)) * 64
	d.pages(uint64(first), min(uint64(first)+rows, 1<<32), func(base uint64, p *deletionPage) {
		l := p.list.Load()
		for k, deleted := range l.times[:l.n.Load()] {
			if i := base + uint64(l.rows[k]) - uint64(first); deleted <= t && i < rows { // a row before first wraps around
				selection[i/64] &^= 1 << (i % 64)
			}
		}
	})
}

// each calls f, in row order, for each row in [0, rows) that was deleted at or before upTo.
func (d *deletions) each(rows uint32, upTo Timestamp, f func(row uint32, t Timestamp)) {
	d.span(0, uint64(rows), upTo, f)
}
