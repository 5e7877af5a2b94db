package batch

// Visits the few rows of a column that have something, without a step for each of the others.

import (
	"encoding/binary"
	"iter"
	"math"
	"math/bits"
)

// NotNull yields the rows that have a value, in order.
func (c *Column) NotNull() iter.Seq[int] {
	flip := uint64(0)
	if c.Valid == nil {
		flip = math.MaxUint64
	}
	return setBits(c.Valid, c.Rows, flip)
}

// notKept yields the rows for which IsKept is false, in order.
func (c *Column) notKept() iter.Seq[int] { return setBits(c.Kept, c.Rows, math.MaxUint64) }

// Unselected yields the rows, of this many, that are not in a selection.
func Unselected(selection []uint64, rows int) iter.Seq[int] {
	return setBits(BytesOf(selection), rows, math.MaxUint64)
}

// setBits yields the positions below n that are set after an xor with flip. The bitmap may be short.
func setBits(bitmap []byte, n int, flip uint64) iter.Seq[int] {
	return func(yield func(int) bool) {
		for first := 0; first < n; first += 64 {
			for word := wordAt(bitmap, first/8) ^ flip; word != 0; word &= word - 1 {
				if at := first + bits.TrailingZeros64(word); at >= n || !yield(at) {
					return
				}
			}
		}
	}
}

func wordAt(bitmap []byte, at int) uint64 {
	if at+8 <= len(bitmap) {
		return binary.LittleEndian.Uint64(bitmap[at:])
	}
	var word [8]byte
	copy(word[:], bitmap[min(at, len(bitmap)):])
	return binary.LittleEndian.Uint64(word[:])
}

// fillBits sets the first n bits, and clears the others.
func fillBits(bitmap []byte, n int) {
	clear(bitmap)
	for i := range (n + 7) / 8 {
		bitmap[i] = 0xff
	}
	truncateBits(bitmap, n)
}
