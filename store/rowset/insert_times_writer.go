package rowset

// Writes the insert times of a key file.

import (
	"encoding/binary"
	"slices"
)

// timeNumbering translates the numbers by which a keysWriter received its rows' insert times.
type timeNumbering interface {
	// seal ends the file's rows, and returns the number of its distinct times.
	seal() int
	// each calls take with those times in ascending order.
	each(take func(insertTime int64)) error
	// renumber replaces numbers with their positions in that order.
	renumber(numbers []uint64)
}

// insertTimeSet collects distinct insert times in one pass. slots is an open-addressing table of
// indexes into list, plus one.
type insertTimeSet struct {
	list  []int64
	slots []uint32
	ranks []uint32 // by id; set by seal, which also sorts list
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

func (s *insertTimeSet) reset() {
	s.list = s.list[:0]
	clear(s.slots)
}

// seal implements timeNumbering.
func (s *insertTimeSet) seal() int {
	sorted := slices.Clone(s.list)
	slices.Sort(sorted)
	s.ranks = grow(s.ranks, len(sorted))
	for i, t := range sorted {
		s.ranks[s.id(t)] = uint32(i)
	}
	s.list = sorted
	return len(sorted)
}

// each implements timeNumbering.
func (s *insertTimeSet) each(take func(int64)) error {
	for _, t := range s.list {
		take(t)
	}
	return nil
}

// renumber implements timeNumbering.
func (s *insertTimeSet) renumber(numbers []uint64) {
	for i, id := range numbers {
		numbers[i] = uint64(s.ranks[id])
	}
}

// putInsertTimes writes the section that insertTimes describes, and returns the minimum and maximum.
func (w *keysWriter) putInsertTimes(times timeNumbering) (least, greatest int64, err error) {
	distinct := times.seal()
	first := true
	width := widthOf(uint64(distinct - 1))

	buf := append(binary.LittleEndian.AppendUint32(w.scratch[:0], uint32(distinct)), byte(width), 0, 0, 0)

	// The table is written in pieces, because it may have a time for every row.
	err = times.each(func(t int64) {
		if first {
			buf = binary.LittleEndian.AppendUint64(buf, uint64(t))
			least = t
			first = false
		} else {
			buf = binary.AppendUvarint(buf, uint64(t-greatest))
		}
		greatest = t
		if len(buf) >= timesPiece {
			w.put(buf)
			buf = buf[:0]
		}
	})
	if err != nil {
		return 0, 0, err
	}
	w.put(buf)

	// The rows were added before all times were known, so only now can their numbers become
	// positions in the table.
	err = w.numbers.each(func(b []byte) {
		for block := range slices.Chunk(b, 4*keyBlockRows) { // the ids of a block end on a byte boundary
			w.words = grow(w.words, len(block)/4)
			for i := range w.words {
				w.words[i] = uint64(binary.LittleEndian.Uint32(block[4*i:]))
			}
			times.renumber(w.words)
			buf = appendPacked(buf[:0], w.words, width)
			w.put(buf)
		}
	})
	w.scratch = buf
	return least, greatest, err
}
