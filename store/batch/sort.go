package batch

// Sorts encoded keys.

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"
)

// Sorter sorts keys and keeps its scratch memory between calls.
//
// The bits in which the keys differ are packed, most significant first, into the upper part of a
// word whose lower part is the key's position. These words are radix-sorted, and ties are resolved
// by comparing full keys. A few bits distinguish most keys, so the first attempt uses only as many
// as three passes cover. If that leaves too many ties, a second attempt uses all that fit. Always
// using all of them would double the passes.
type Sorter struct{ a, b []uint64 }

const (
	radixBits = 11
	quickBits = 3 * radixBits
	// sortBlock keys take all steps together, because the keys of a flush exceed the CPU's caches.
	sortBlock = 256
)

// Sort returns the positions of k's keys in ascending order. The sort is stable. It reuses out if
// that has enough capacity.
func (s *Sorter) Sort(k *Keys, out []uint32) []uint32 {
	n := k.Len()
	out = slices.Grow(out[:0], n)[:n]
	if n < 2 {
		clear(out)
		return out
	}
	s.a, s.b = slices.Grow(s.a[:0], n)[:n], slices.Grow(s.b[:0], n)[:n]
	parts, total := squeeze(k, n)
	rowBits := bits.Len(uint(n - 1))
	use := min(total, 64-rowBits, quickBits)
	s.attempt(k, &parts, use, rowBits)
	if all := min(total, 64-rowBits); use < all && s.ties(rowBits) > n/8 {
		s.attempt(k, &parts, all, rowBits)
	}
	for i, v := range s.a {
		out[i] = uint32(v & (1<<rowBits - 1))
	}
	for i := 0; i < n; {
		j := i + 1
		for j < n && s.a[j]>>rowBits == s.a[i]>>rowBits {
			j++
		}
		if j-i > 1 {
			slices.SortStableFunc(out[i:j], func(x, y uint32) int { return bytes.Compare(k.At(int(x)), k.At(int(y))) })
		}
		i = j
	}
	return out
}

// attempt sorts by the first use bits in which keys differ.
func (s *Sorter) attempt(k *Keys, parts *[squeezeWords]part, use, rowBits int) {
	left := use
	for w := range parts {
		parts[w].use = min(parts[w].size, left)
		left -= parts[w].use
	}
	var buffer [sortBlock]uint64
	for from := 0; from < len(s.a); from += sortBlock {
		block := s.a[from:min(from+sortBlock, len(s.a))]
		for i := range block {
			block[i] = uint64(from + i)
		}
		shift := rowBits + use
		for w, p := range parts {
			if p.use > 0 {
				shift -= p.use
				p.pack(block, k.words(w, from, buffer[:len(block)]), shift)
			}
		}
	}
	for shift := rowBits; shift < rowBits+use; shift += radixBits {
		radix(s.a, s.b, shift)
		s.a, s.b = s.b, s.a
	}
}

// ties counts the keys whose prefix equals that of the previous key.
func (s *Sorter) ties(rowBits int) int {
	n := 0
	for i := 1; i < len(s.a); i++ {
		if s.a[i]>>rowBits == s.a[i-1]>>rowBits {
			n++
		}
	}
	return n
}

// squeezeWords is how many leading words of a key take part in the prefix.
const squeezeWords = 4

// part is the range of a word's bits that covers all bits in which any two keys differ.
type part struct {
	low, size int // its lowest bit and its number of bits
	use       int // number of its upper bits that are used
}

// pack adds the used bits of each word to its prefix, shifted left.
func (p part) pack(prefixes, words []uint64, shift int) {
	turn := shift - (p.low + p.size - p.use)
	mask := (uint64(1)<<p.use - 1) << shift
	for i, v := range words[:len(prefixes)] {
		prefixes[i] |= bits.RotateLeft64(v, turn) & mask
	}
}

// squeeze returns the part of each word, and their total number of bits. Bits that are equal in all
// keys do not affect the order, so a prefix of the remaining bits sorts like the keys, apart from
// ties.
func squeeze(k *Keys, n int) (parts [squeezeWords]part, total int) {
	words := squeezeWords
	if k.Width > 0 {
		words = min(words, (k.Width+7)/8)
	}
	var buffer [sortBlock]uint64
	var differing [squeezeWords]uint64
	for from := 0; from < n; from += sortBlock {
		for w := range words {
			first := k.word(0, w)
			differ := differing[w]
			for _, v := range k.words(w, from, buffer[:min(sortBlock, n-from)]) {
				differ |= v ^ first
			}
			differing[w] = differ
		}
	}
	for w, differ := range differing {
		if differ != 0 {
			low := bits.TrailingZeros64(differ)
			parts[w] = part{low: low, size: bits.Len64(differ) - low}
			total += parts[w].size
		}
	}
	return parts, total
}

// words fills out with word w of consecutive keys, and returns it.
func (k *Keys) words(w, from int, out []uint64) []uint64 {
	if k.Width < 8 {
		for i := range out {
			out[i] = k.word(from+i, w)
		}
		return out
	}
	at := min(8*w, k.Width-8) // a partial last word is read together with the preceding bytes
	data := k.Data
	step := k.Width
	left := 8 * uint(8*w-at) % 64
	at += from * step
	for i := range out {
		out[i] = binary.BigEndian.Uint64(data[at:at+8:at+8]) << left
		at += step
	}
	return out
}

// word returns bytes [8w, 8w+8) of key i as a zero-padded big-endian number.
func (k *Keys) word(i, w int) uint64 {
	key := k.At(i)
	if 8*w+8 <= len(key) {
		return binary.BigEndian.Uint64(key[8*w:])
	}
	var b [8]byte
	if 8*w < len(key) {
		copy(b[:], key[8*w:])
	}
	return binary.BigEndian.Uint64(b[:])
}

func radix(a, b []uint64, shift int) {
	shift &= 63 // spares the loops a check
	var count [1 << radixBits]uint32
	for _, v := range a {
		count[v>>shift&(1<<radixBits-1)]++
	}
	sum := uint32(0)
	for i := range count {
		count[i], sum = sum, sum+count[i]
	}
	for _, v := range a {
		d := v >> shift & (1<<radixBits - 1)
		at := count[d]
		b[at], count[d] = v, at+1
	}
}
