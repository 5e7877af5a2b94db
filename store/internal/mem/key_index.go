package mem

// An open-addressing table from primary key to the newest row of a MemRowSet.

import (
	"bytes"
	"math/bits"

	"nyala/store/batch"
)

// keyIndex maps a primary key to its newest row in a MemRowSet. It is an open-addressing table of
// 8-byte slots, each holding the upper half of the key's hash and the row number plus one. The keys
// themselves are stored in the MemRowSet, by row number.
//
// A key's home slot is derived from the top bits of its hash. The slot contains those bits, so
// growing the table is a sequential pass that reads no keys. For unordered keys, any kind of tree
// costs 4 to 40 times as much.
type keyIndex struct {
	slots []uint64
	pool  *Pool // allocates the slots; nil means the heap
	shift uint  // home slot = hash >> shift
	used  int
}

const indexSlotsMin = 1 << 10

// ProbeGroup is the number of keys whose slots are prefetched together, so that their cache misses overlap.
const ProbeGroup = 64

// newKeyIndex returns an index with capacity for rows keys.
func newKeyIndex(rows int, s *Pool) keyIndex {
	n := max(indexSlotsMin, 1<<bits.Len(uint(rows+rows/3)))
	x := keyIndex{shift: uint(64 - bits.Len(uint(n-1))), pool: s}
	x.slots = x.empty(n)
	return x
}

// empty returns n empty slots.
func (x *keyIndex) empty(n int) []uint64 {
	slots, fresh := x.pool.take(n)
	if fresh {
		writePages(slots)
	} else {
		clear(slots)
	}
	return slots
}

// release returns the memory to the pool. The index must not be used afterwards.
func (x *keyIndex) release() {
	x.pool.put(x.slots)
	x.slots = nil
}

// reserve ensures capacity for n more keys.
func (x *keyIndex) reserve(n int) {
	size := len(x.slots)
	for (x.used+n)*4 > size*3 {
		size *= 2
	}
	if size > len(x.slots) {
		x.grow(size)
	}
}

// grow resizes the table to size slots, which must be a larger power of two.
func (x *keyIndex) grow(size int) {
	old := x.slots
	x.slots = x.empty(size)
	x.shift = uint(64 - bits.Len(uint(size-1)))
	mask := uint64(len(x.slots) - 1)
	for _, s := range old {
		if s == 0 {
			continue
		}
		at := s >> x.shift
		for x.slots[at] != 0 {
			at = (at + 1) & mask
		}
		x.slots[at] = s
	}
	x.pool.put(old)
}

// prefetch must precede the lookup of hashes[i] in a loop over all hashes. It loads the slots of a
// group of them, so that their cache misses overlap. The slots of a complete entry would leave the
// cache and the TLB before they are used.
func (x *keyIndex) prefetch(hashes []uint64, i int) {
	if i%ProbeGroup == 0 {
		x.touch(hashes[i:min(i+ProbeGroup, len(hashes))])
	}
}

// touch loads the slots at which the probes for hashes start, and those at which most end. It is
// not inlined, and returns a sum, so that the compiler keeps the loads.
//
//go:noinline
func (x *keyIndex) touch(hashes []uint64) (sum uint64) {
	slots := x.slots
	shift := x.shift & 63
	for _, h := range hashes {
		at := h >> shift
		sum += slots[at] + slots[(at+4)&uint64(len(slots)-1)]
	}
	return sum
}

// touchKeys loads the stored keys that the probes for hashes will most likely compare, after touch has loaded
// their slots. That pays where most keys exist.
//
//go:noinline
func (x *keyIndex) touchKeys(keys *batch.Keys, hashes []uint64) (sum byte) {
	for _, h := range hashes {
		if s := x.slots[h>>x.shift]; s != 0 && (s^h)&fingerprint == 0 {
			if key := keys.At(int(uint32(s) - 1)); len(key) > 0 {
				sum += key[0]
			}
		}
	}
	return sum
}

const fingerprint = 0xffffffff00000000 // mask for the hash bits of a slot

// find looks up key, whose hash is h. It returns the key's slot and its row plus one, or the empty
// slot for it and 0.
func (x *keyIndex) find(keys *batch.Keys, h uint64, key []byte) (slot uint64, row1 uint32) {
	mask := uint64(len(x.slots) - 1)
	for at := h >> x.shift; ; at = (at + 1) & mask {
		s := x.slots[at]
		if s == 0 {
			return at, 0
		}
		if (s^h)&fingerprint == 0 && bytes.Equal(keys.At(int(uint32(s)-1)), key) {
			return at, uint32(s)
		}
	}
}

// put records row as the newest version of its key, in the slot that find returned.
func (x *keyIndex) put(slot, h uint64, row uint32) {
	if x.slots[slot] == 0 {
		x.used++
	}
	x.slots[slot] = h&fingerprint | uint64(row+1)
}
