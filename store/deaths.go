package store

// The deletion vector: when rows of a rowset died, read without locks.

import (
	"bytes"
	"cmp"
	"math"
	"math/bits"
	"sync/atomic"
)

// deaths is a deletion vector: when each dead row of a rowset died. One goroutine sets them: the
// one that applies entries, or the one that builds the rowset. Any number read without a lock: a
// reader at T ignores deaths after T, and those up to T were set before it began.
//
// It is a tree of fixed shape over row numbers, whose leaves have pages of 256 rows. Only branches
// with a death exist. A page has a bit for each row, and times for the dead ones alone: updates of
// random rows soon reach every page, and a time for each row would take more memory than its key. A
// row dies once, and its time never changes.
type deaths struct {
	top   [1 << topBits]atomic.Pointer[deathMid]
	count atomic.Int64
	bytes atomic.Int64 // about what it holds
}

const (
	topBits  = 8 // bits of a row number, from the highest
	midBits  = 8
	leafBits = 8
	pageBits = 8

	pageRows = 1 << pageBits

	deathPageBytes = 48 + 64 // a page and the head of its list
	deathListBytes = 1 + 8   // a place in the list
)

type deathMid [1 << midBits]atomic.Pointer[deathLeaf]
type deathLeaf [1 << leafBits]deathPage

// deathPage holds pageRows rows. A bit of dead is set after latest and list have the row's time.
type deathPage struct {
	dead   [pageRows / 64]atomic.Uint64
	latest atomic.Int64
	list   atomic.Pointer[deathList]
}

// deathList has the deaths of a page in the order in which they were set. The first n are there. A
// full list is replaced by a longer copy.
type deathList struct {
	n     atomic.Int32
	rows  []byte
	times []Timestamp
}

func (p *deathPage) has(row byte) bool { return p.dead[row/64].Load()>>(row%64)&1 != 0 }

// at is when a dead row died.
func (p *deathPage) at(row byte) Timestamp {
	l := p.list.Load()
	return l.times[bytes.IndexByte(l.rows[:l.n.Load()], row)]
}

// add notes the death of a row that was alive, and returns by how many bytes the page has grown.
func (p *deathPage) add(row byte, t Timestamp) (grown int) {
	l := p.list.Load()
	if l == nil {
		l, grown = &noDeaths, deathPageBytes
	}
	n := int(l.n.Load())
	if n == len(l.rows) {
		size := min((n+n/4+8)&^7, pageRows)
		longer := &deathList{rows: make([]byte, size), times: make([]Timestamp, size)}
		copy(longer.rows, l.rows)
		copy(longer.times, l.times)
		longer.n.Store(int32(n))
		p.list.Store(longer)
		l, grown = longer, grown+(size-n)*deathListBytes
	}
	l.rows[n], l.times[n] = row, t
	l.n.Store(int32(n + 1))
	if t > p.latest.Load() {
		p.latest.Store(t)
	}
	p.dead[row/64].Or(1 << (row % 64))
	return grown
}

// noDeaths is the list that each page begins with. It is full, so it is never changed.
var noDeaths deathList

// leaf returns the leaf that has a row, nil if none of its rows died.
func (d *deaths) leaf(row uint32) *deathLeaf {
	mid := d.top[row>>(32-topBits)].Load()
	if mid == nil {
		return nil
	}
	return mid[row>>(leafBits+pageBits)&(1<<midBits-1)].Load()
}

func (l *deathLeaf) page(row uint32) *deathPage { return &l[row>>pageBits&(1<<leafBits-1)] }

// has tells whether row died.
func (d *deaths) has(row uint32) bool {
	l := d.leaf(row)
	return l != nil && l.page(row).has(byte(row))
}

// at is when row died, 0 if it did not.
func (d *deaths) at(row uint32) Timestamp {
	if !d.has(row) {
		return 0
	}
	return d.leaf(row).page(row).at(byte(row))
}

// listOf returns the list that the death of a row would be added to.
func (d *deaths) listOf(row uint32) *deathList {
	if l := d.leaf(row); l != nil {
		return cmp.Or(l.page(row).list.Load(), &noDeaths)
	}
	return &noDeaths
}

// set says that row died at t, unless it had died before; it tells whether it did now.
func (d *deaths) set(row uint32, t Timestamp) bool {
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

// pages calls f for the pages with deaths that have rows of [first, end), with the first row of each.
func (d *deaths) pages(first, end uint64, f func(base uint64, p *deathPage)) {
	for base := first &^ (pageRows - 1); base < end; base += pageRows {
		l := d.leaf(uint32(base))
		if l == nil {
			base |= (1<<leafBits - 1) * pageRows
		} else if p := l.page(uint32(base)); p.list.Load() != nil {
			f(base, p)
		}
	}
}

// between calls f for every row in [first, end) that died after since and at or before upTo, in row
// order.
func (d *deaths) between(first, end uint64, since, upTo Timestamp, f func(row uint32, t Timestamp)) {
	var place [pageRows]byte // in the list, by row
	d.pages(first, end, func(base uint64, p *deathPage) {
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

// span calls f for every row in [first, end) that died at or before upTo, in row order.
func (d *deaths) span(first, end uint64, upTo Timestamp, f func(row uint32, t Timestamp)) {
	d.between(first, end, math.MinInt64, upTo, f)
}

// mask clears the bits of rows that were dead at t; bit i of selection is row first+i.
func (d *deaths) mask(first int, selection []uint64, t Timestamp) {
	if d.count.Load() == 0 {
		return
	}
	rows := uint64(len(selection)) * 64
	d.pages(uint64(first), min(uint64(first)+rows, 1<<32), func(base uint64, p *deathPage) {
		l := p.list.Load()
		for k, died := range l.times[:l.n.Load()] {
			if i := base + uint64(l.rows[k]) - uint64(first); died <= t && i < rows { // a row before first wraps around
				selection[i/64] &^= 1 << (i % 64)
			}
		}
	})
}

// each calls f for every row that died at or before upTo, in row order, among the first rows rows.
func (d *deaths) each(rows uint32, upTo Timestamp, f func(row uint32, t Timestamp)) {
	d.span(0, uint64(rows), upTo, f)
}
