package rowset

// Ranks distinct numbers without sorting them.

import "math/bits"

// rankedSet is a set of small numbers that reports the position of each in ascending order. It is a
// bitmap with a running count for each word, so a rank takes two loads and no comparison.
type rankedSet struct {
	words  []uint64 // a bit for each number
	before []uint32 // the number of set bits before each word; set by seal
}

// reset empties the set, and makes space for the numbers below limit.
func (s *rankedSet) reset(limit int) {
	s.words = grow(s.words, (limit+63)/64)
	s.clear()
}

// clear empties the set, and keeps its limit.
func (s *rankedSet) clear() { clear(s.words) }

func (s *rankedSet) add(n uint32) { s.words[n/64] |= 1 << (n % 64) }

func (s *rankedSet) has(n uint32) bool { return s.words[n/64]>>(n%64)&1 != 0 }

// seal prepares rank, and returns the size of the set. It must follow the last add.
func (s *rankedSet) seal() (size int) {
	s.before = grow(s.before, len(s.words))
	for i, word := range s.words {
		s.before[i] = uint32(size)
		size += bits.OnesCount64(word)
	}
	return size
}

// rank returns how many numbers of the set are below n.
func (s *rankedSet) rank(n uint32) int {
	return int(s.before[n/64]) + bits.OnesCount64(s.words[n/64]&(1<<(n%64)-1))
}
