package uncleared

// The allocation.

import (
	"slices"
	"strings"
	"unsafe"
)

// smallBytes is the size below which zeroing costs nothing that could be measured.
const smallBytes = 4 << 10

// Bytes returns n bytes with arbitrary values, at an address that is a multiple of 8. The capacity is all
// that was allocated, because the memory budget counts it.
func Bytes(n int) []byte {
	size := (n + 7) &^ 7 // the runtime aligns an allocation of such a size
	if size < smallBytes {
		return slices.Grow([]byte(nil), size)[:n]
	}
	// Only strings.Builder exposes the runtime's allocation without zeroing. Nothing keeps its string.
	var b strings.Builder
	b.Grow(size)
	b.WriteByte(0) // an empty string need not point to the buffer
	return unsafe.Slice(unsafe.StringData(b.String()), b.Cap())[:n]
}
