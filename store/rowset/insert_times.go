package rowset

// The insert times of a rowset's rows.

import (
	"encoding/binary"
	"slices"
)

// insertTimes holds the insert time of each row. The rows of an entry share one, so they are
// encoded as a table of distinct times and an id per row:
//
//	4 distinct, 1 width of an id in bits, 3 zero, 8 minimum, then uvarint deltas, then ids
type insertTimes struct {
	table []int64 // ascending
	ids   packed
	rows  int
}

// insertTimeSet collects distinct insert times in one pass. slots is an open-addressing table of
// indexes into list, plus one.
type insertTimeSet struct {
	list  []int64
	slots []uint32
}

const insertTimeSlotsMin = 1 << 10

func (s *insertTimeSet) id(t int64) uint32 {
	if len(s.list)*2 >= len(s.slots) {
		s.slots = make([]uint32, max(insertTimeSlotsMin, 4*len(s.slots)))
		for i, x := range s.list {
			*s.slot(x) = uint32(i + 1)
		}
	}
	p := s.slot(t)
	if *p == 0 {
		s.list = append(s.list, t)
		*p = uint32(len(s.list))
	}
	return *p - 1
}

// slot returns the slot that holds t, or the empty slot for it.
func (s *insertTimeSet) slot(t int64) *uint32 {
	mask := uint64(len(s.slots) - 1)
	for i := uint64(t) * 0x9E3779B97F4A7C15 >> 32 & mask; ; i = (i + 1) & mask {
		if p := &s.slots[i]; *p == 0 || s.list[*p-1] == t {
			return p
		}
	}
}

// insertTimeList collects insert times row by row. It stores an id per row, because few times are
// distinct.
type insertTimeList struct {
	set    insertTimeSet
	ids    []uint32 // one per row, numbered in order of first appearance
	last   int64    // insert time of the previous row
	packed []uint64 // scratch
}

// reset empties the list, and reserves capacity for rows.
func (l *insertTimeList) reset(rows int) {
	l.set.list, l.ids = l.set.list[:0], slices.Grow(l.ids[:0], rows)
	clear(l.set.slots)
}

func (l *insertTimeList) add(t int64) {
	if n := len(l.ids); n > 0 && t == l.last {
		l.ids = append(l.ids, l.ids[n-1])
		return
	}
	l.ids, l.last = append(l.ids, l.set.id(t)), t
}

// idsAtOnce is the number of ids that are packed at a time. It is a multiple of 8, so that each
// group ends on a byte boundary.
const idsAtOnce = 4096

// appendTo appends the section, and also returns the minimum and maximum insert times.
func (l *insertTimeList) appendTo(dst []byte) (section []byte, least, greatest int64) {
	table := slices.Clone(l.set.list)
	slices.Sort(table)
	width := widthOf(uint64(len(table) - 1))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(table)))
	dst = append(dst, byte(width), 0, 0, 0)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(table[0]))
	for i := 1; i < len(table); i++ {
		dst = binary.AppendUvarint(dst, uint64(table[i]-table[i-1]))
	}
	rank := make([]uint64, len(table))
	for i, t := range table {
		rank[l.set.id(t)] = uint64(i)
	}
	for ids := range slices.Chunk(l.ids, idsAtOnce) {
		l.packed = l.packed[:0]
		for _, id := range ids {
			l.packed = append(l.packed, rank[id])
		}
		dst = appendPacked(dst, l.packed, width)
	}
	return dst, table[0], table[len(table)-1]
}

const insertTimesHeader = 16

// parseInsertTimes decodes the output of insertTimeList.appendTo. packedSlack bytes after b must be
// readable.
func parseInsertTimes(b []byte, rows int) (*insertTimes, error) {
	if len(b) < insertTimesHeader {
		return nil, corrupt("got %d bytes, want at least %d", len(b), insertTimesHeader)
	}
	n, width := int(binary.LittleEndian.Uint32(b)), uint(b[4])
	if n < 1 || n > rows || width != widthOf(uint64(n-1)) {
		return nil, corrupt("got %d distinct times with ids of %d bits, want 1 to %d with ids of %d bits",
			n, width, rows, widthOf(uint64(n-1)))
	}
	s := &insertTimes{table: make([]int64, 1, n), rows: rows}
	s.table[0] = int64(binary.LittleEndian.Uint64(b[8:]))
	d := b[insertTimesHeader:]
	for len(s.table) < n {
		u, k := binary.Uvarint(d)
		if k <= 0 || u == 0 {
			return nil, corrupt("got a table of %d, want %d", len(s.table), n)
		}
		s.table = append(s.table, s.table[len(s.table)-1]+int64(u))
		d = d[k:]
	}
	if len(d) != packedBytes(rows, width) {
		return nil, corrupt("got %d bytes of ids, want %d", len(d), packedBytes(rows, width))
	}
	s.ids = packed{data: d[:len(d)+packedSlack], width: width}
	return s, nil
}

// at returns the insert time of a row.
func (s *insertTimes) at(row int) int64 { return s.table[min(int(s.ids.at(row)), len(s.table)-1)] }

func (s *insertTimes) least() int64    { return s.table[0] }
func (s *insertTimes) greatest() int64 { return s.table[len(s.table)-1] }

// within clears the bits of the rows whose insert time is outside (after, at]. Bit 0 is row first.
func (s *insertTimes) within(after, at int64, first int, selection []uint64) {
	low, found := slices.BinarySearch(s.table, after)
	if found {
		low++
	}
	high, found := slices.BinarySearch(s.table, at)
	if found {
		high++
	}
	width := uint64(max(0, high-low))
	for w := range selection {
		var keep uint64
		for i := range min(64, s.rows-first-w*64) {
			in := uint64(0)
			if s.ids.at(first+w*64+i)-uint64(low) < width {
				in = 1
			}
			keep |= in << (i & 63)
		}
		selection[w] &= keep
	}
}
