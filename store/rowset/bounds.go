package rowset

// Minimum and maximum values, and their truncation.

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"unicode/utf8"
	"unsafe"

	"nyala/store/batch"
	"nyala/store/schema"
)

// boundLimit is the length to which byte bounds are truncated. It is enough to distinguish the URLs
// of one site, and small compared with a page.
const boundLimit = 32

// totalOrder maps the bits of a float to an integer that sorts as the float does: NaN at either
// end, -0 below +0. It is its own inverse.
func totalOrder[T int32 | int64](b T) T {
	sign := 8*unsafe.Sizeof(b) - 1
	return b ^ (b>>sign)&^(-1<<sign)
}

// The bits of +Inf.
const inf32, inf64 = 0xff << 23, 0x7ff << 52

// bounds returns the minimum and maximum of a span in Parquet's plain encoding. ok is false if the
// span has no values or contains a NaN. The bounds of variable-length values alias the span.
func bounds(kind physical, s *span) (lo, hi []byte, ok bool) {
	n := s.values()
	if n == 0 {
		return nil, nil, false
	}
	switch kind {
	case physBool:
		lo, hi = boolBounds(s.data, n)
	case physInt32:
		a, b := minMax(view[int32](s.data))
		lo, hi = batch.BytesOf([]int32{a}), batch.BytesOf([]int32{b})
	case physInt64:
		a, b := minMax(view[int64](s.data))
		lo, hi = batch.BytesOf([]int64{a}), batch.BytesOf([]int64{b})
	case physFloat:
		return floatBounds(view[int32](s.data), inf32)
	case physDouble:
		return floatBounds(view[int64](s.data), inf64)
	case physFixed16:
		lo, hi = fixed16Bounds(s.data, 0)
	case physDecimal128:
		lo, hi = fixed16Bounds(s.data, 1<<63)
	case physBytes:
		lo, hi = bytesBounds(s)
	}
	return lo, hi, true
}

func minMax[T int32 | int64](v []T) (a, b T) {
	a, b = v[0], v[0]
	for _, x := range v {
		a, b = min(a, x), max(b, x)
	}
	return a, b
}

func boolBounds(data []byte, n int) (lo, hi []byte) {
	ones := countOnes(data[:n/8])
	if n%8 != 0 {
		ones += bits.OnesCount8(data[n/8] & (1<<(n%8) - 1))
	}
	return []byte{oneIf(ones == n)}, []byte{oneIf(ones > 0)}
}

func oneIf(b bool) byte {
	if b {
		return 1
	}
	return 0
}

// floatBounds returns no bounds if there is a NaN. Parquet requires a zero minimum to be -0, and a
// zero maximum +0.
func floatBounds[T int32 | int64](v []T, inf T) (lo, hi []byte, ok bool) {
	a, b := inf, ^inf
	for _, x := range v {
		t := totalOrder(x)
		a, b = min(a, t), max(b, t)
	}
	if b > inf || a < ^inf {
		return nil, nil, false
	}
	if a == 0 {
		a = -1
	}
	if b == -1 {
		b = 0
	}
	return batch.BytesOf([]T{totalOrder(a)}), batch.BytesOf([]T{totalOrder(b)}), true
}

// fixed16Bounds compares big-endian numbers. sign is the sign bit of their first word, or 0.
func fixed16Bounds(data []byte, sign uint64) (lo, hi []byte) {
	v := view[[2]uint64](data)
	a, b := 0, 0
	aHead := bits.ReverseBytes64(v[0][0]) ^ sign
	bHead := aHead
	for i := range v {
		x := bits.ReverseBytes64(v[i][0]) ^ sign
		if x <= aHead && (x < aHead || bits.ReverseBytes64(v[i][1]) < bits.ReverseBytes64(v[a][1])) {
			a, aHead = i, x
		}
		if x >= bHead && (x > bHead || bits.ReverseBytes64(v[i][1]) > bits.ReverseBytes64(v[b][1])) {
			b, bHead = i, x
		}
	}
	return append([]byte{}, data[a*16:a*16+16]...), append([]byte{}, data[b*16:b*16+16]...)
}

// bytesBounds compares a single word where possible: all values so far share a prefix, and the next
// 8 bytes decide. A value without that prefix is a new bound, and shortens it. Equal words fall
// back to a full comparison.
func bytesBounds(s *span) (lo, hi []byte) {
	data := unsafe.Pointer(unsafe.SliceData(s.data))
	off := s.off
	at := func(i int) []byte { return unsafe.Slice((*byte)(unsafe.Add(data, off[i])), off[i+1]-off[i]) }

	// prefix is the length of what lo and hi have in common. Every value between them shares it.
	lo = at(0)
	hi = lo
	prefix := len(lo)
	var loWord, hiWord uint64

	for i := 1; i < len(off)-1; i++ {
		value := at(i)

		// Most values lie between the bounds, and their word alone shows that.
		if len(value) >= prefix && string(value[:prefix]) == string(lo[:prefix]) {
			word := load8(unsafe.Add(data, int(off[i])+prefix), min(len(value)-prefix, 8))
			if word > loWord && word < hiWord {
				continue
			}
			if word < loWord || (word == loWord && bytes.Compare(value, lo) < 0) {
				lo, loWord = value, word
			}
			if word > hiWord || (word == hiWord && bytes.Compare(value, hi) > 0) {
				hi, hiWord = value, word
			}
			continue
		}

		// The prefix becomes shorter, so the words of both bounds must be loaded again.
		if bytes.Compare(value, lo) < 0 {
			lo = value
		} else if bytes.Compare(value, hi) > 0 {
			hi = value
		}
		for prefix = 0; prefix < min(len(lo), len(hi)) && lo[prefix] == hi[prefix]; prefix++ {
		}
		loWord = wordAfter(lo, prefix)
		hiWord = wordAfter(hi, prefix)
	}
	return lo, hi
}

// wordAfter returns the word of v after its first skip bytes. v must be part of a span.
func wordAfter(v []byte, skip int) uint64 {
	return load8(unsafe.Add(unsafe.Pointer(unsafe.SliceData(v)), skip), min(len(v)-skip, 8))
}

// truncateLower and truncateUpper truncate byte bounds so that they remain valid bounds. Text is
// truncated at a character boundary, because readers check that text bounds are valid UTF-8.
func truncateLower(v []byte, text bool) []byte {
	if len(v) <= boundLimit {
		return v
	}
	return v[:truncatedLength(v, text)]
}

func truncatedLength(v []byte, text bool) int {
	n := boundLimit
	for text && n > 0 && !utf8.RuneStart(v[n]) {
		n--
	}
	return n
}

// truncateUpper increments the last byte or character that can be incremented. If there is none, it
// returns v.
func truncateUpper(v []byte, text bool) []byte {
	if len(v) <= boundLimit {
		return v
	}
	prefix := v[:truncatedLength(v, text)]
	for len(prefix) > 0 {
		if !text {
			last := prefix[len(prefix)-1]
			prefix = prefix[:len(prefix)-1]
			if last != 0xff {
				return append(append([]byte{}, prefix...), last+1)
			}
			continue
		}
		r, n := utf8.DecodeLastRune(prefix)
		if r == utf8.RuneError && n == 1 {
			return v // not valid UTF-8
		}
		prefix = prefix[:len(prefix)-n]
		if r == 0xd7ff {
			r = 0xdfff // skip the surrogates
		}
		if r < utf8.MaxRune {
			return utf8.AppendRune(append([]byte{}, prefix...), r+1)
		}
	}
	return v
}

// plainLess orders plain values as Parquet's type-defined order does.
func plainLess(kind physical, a, b []byte) bool {
	switch kind {
	case physInt32:
		return int32(binary.LittleEndian.Uint32(a)) < int32(binary.LittleEndian.Uint32(b))
	case physInt64:
		return int64(binary.LittleEndian.Uint64(a)) < int64(binary.LittleEndian.Uint64(b))
	case physFloat:
		return totalOrder(int32(binary.LittleEndian.Uint32(a))) < totalOrder(int32(binary.LittleEndian.Uint32(b)))
	case physDouble:
		return totalOrder(int64(binary.LittleEndian.Uint64(a))) < totalOrder(int64(binary.LittleEndian.Uint64(b)))
	case physDecimal128:
		return schema.CompareDecimal128(a, b) < 0
	}
	return bytes.Compare(a, b) < 0
}
