package keyrange

// The minimum and maximum key values of a rowset. Keys outside them need no lookup.

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// Ranges holds a rowset's minimum and maximum for each key column that is a 4- or 8-byte number.
// Most streams have a time or a counter in their keys, so new rows lie above all stored ones and
// need no lookup. One comparison of cached values suffices, whereas a Bloom filter or an
// index costs a cache miss per row. The values are Parquet's page bounds, which scans use in the
// same way (small materialized aggregates, Moerkotte: VLDB 1998).
type Ranges []Range

// Range is the range of one key column.
type Range struct {
	column int // position in the schema with which the ranges were created
	id     schema.ColumnID
	Lo, Hi int64
	parts  keyParts
}

// keyParts divides a range into parts of equal width, with one bit for each part that contains
// keys. When Kafka partitions are read at different speeds, a rowset has a gap as wide as the lag
// between them, and the slower partition's new rows fall into that gap.
type keyParts struct {
	bits  []uint64 // nil if every part may contain keys
	shift uint     // a part is 1<<shift wide
}

const partsLog = 12 // at most 1<<partsLog parts, which take 512 bytes

// New returns the ranges of an empty rowset.
func New(s *schema.Schema) (r Ranges) {
	for _, k := range s.Key {
		if t := s.Columns[k].Type; t.Integral() && t.Width() >= 4 {
			r = append(r, Range{column: k, id: s.Columns[k].ID, Lo: math.MaxInt64, Hi: math.MinInt64})
		}
	}
	return r
}

// OfFile returns the ranges of a DiskRowSet.
func OfFile(s *schema.Schema, of *rowset.Summary) Ranges {
	r := New(s)
	for i := range r {
		r[i].Lo, r[i].Hi = OfColumn(of, r[i].id)
	}
	return r
}

// OfColumn returns bounds of a column's values.
func OfColumn(s *rowset.Summary, column schema.ColumnID) (lo, hi int64) {
	for _, r := range s.Ranges {
		if r.ID == column {
			return r.Least, r.Greatest
		}
	}
	return math.MinInt64, math.MaxInt64
}

// Divide records which parts of the ranges contain rows. batches must include all rows of the
// DiskRowSet, and may include others.
func (r Ranges) Divide(batches []*batch.Batch) {
	for i := range r {
		k := &r[i]
		if k.Hi < k.Lo {
			continue
		}
		width := uint64(k.Hi) - uint64(k.Lo)
		k.parts.shift = uint(max(0, bits.Len64(width)-partsLog))
		k.parts.bits = make([]uint64, width>>k.parts.shift/64+1)
		var used usedParts
		for _, b := range batches {
			if c := b.Find(k.column, k.id); c.Type.Layout() == schema.Fixed8 {
				takeParts(k, &used, c.Int64s())
			} else {
				takeParts(k, &used, c.Int32s())
			}
		}
		for part, bit := range used[:width>>k.parts.shift+1] {
			k.parts.bits[part/64] |= uint64(bit) << (part % 64)
		}
		if k.parts.full(width) {
			k.parts = keyParts{}
		}
	}
}

// full reports whether every part of a range of this width contains keys.
func (p *keyParts) full(width uint64) bool {
	return uint64(batch.CountBits(p.bits)) > width>>p.shift
}

// usedParts has a 1 for each part that contains keys. With bits, each row would wait for the
// previous row's write to the same word.
type usedParts [1 << partsLog]byte

func takeParts[T int32 | int64](k *Range, used *usedParts, values []T) {
	lo := uint64(k.Lo)
	width := uint64(k.Hi) - uint64(k.Lo)
	shift := k.parts.shift % 64
	for _, v := range values {
		if at := uint64(int64(v)) - lo; at <= width { // skip rows that were dropped from the file
			used[at>>shift] = 1
		}
	}
}

// mayOverlap reports whether there may be keys in [lo, hi].
func (k *Range) mayOverlap(lo, hi int64) bool {
	if hi < k.Lo || lo > k.Hi {
		return false
	}
	if k.parts.bits == nil {
		return true
	}
	from := (uint64(max(lo, k.Lo)) - uint64(k.Lo)) >> k.parts.shift
	to := (uint64(min(hi, k.Hi)) - uint64(k.Lo)) >> k.parts.shift
	first, last := ^uint64(0)<<(from%64), ^uint64(0)>>(63-to%64)
	for w := from / 64; w <= to/64; w++ {
		word := k.parts.bits[w]
		if w == from/64 {
			word &= first
		}
		if w == to/64 {
			word &= last
		}
		if word != 0 {
			return true
		}
	}
	return false
}

// Reset empties the ranges.
func (r Ranges) Reset() {
	for i := range r {
		r[i].Lo, r[i].Hi = math.MaxInt64, math.MinInt64
	}
}

// Take extends r to cover a non-empty batch.
func (r Ranges) Take(b *batch.Batch) {
	for i := range r {
		k := &r[i]
		if c := b.Find(k.column, k.id); c.Type.Layout() == schema.Fixed8 {
			k.Lo, k.Hi = widened(k.Lo, k.Hi, c.Int64s())
		} else {
			k.Lo, k.Hi = widened(k.Lo, k.Hi, c.Int32s())
		}
	}
}

func widened[T int32 | int64](lo, hi int64, values []T) (int64, int64) {
	least, most := values[0], values[0]
	for _, v := range values {
		least, most = min(least, v), max(most, v)
	}
	return min(lo, int64(least)), max(hi, int64(most))
}

// Join extends r to cover o.
func (r Ranges) Join(o Ranges) {
	for i := range r {
		r[i].Lo, r[i].Hi = min(r[i].Lo, o[i].Lo), max(r[i].Hi, o[i].Hi)
		r[i].parts = keyParts{}
	}
}

// Exclude marks in skip the rows of b that cannot be in r, given the ranges of b in of. If that is
// all rows, it returns false and leaves skip unchanged.
func (r Ranges) Exclude(b *batch.Batch, of Ranges, skip []bool) (some bool) {
	if !r.Overlap(of) {
		return false
	}
	for i := range r {
		k := &r[i]
		if k.includes(&of[i]) {
			continue
		}
		if c := b.Find(k.column, k.id); c.Type.Layout() == schema.Fixed8 {
			skipOutside(c.Int64s(), k, skip)
		} else {
			skipOutside(c.Int32s(), k, skip)
		}
	}
	return true
}

func skipOutside[T int32 | int64](values []T, k *Range, skip []bool) {
	for i, v := range values {
		if !k.mayContain(int64(v)) {
			skip[i] = true
		}
	}
}

// Filter is like Exclude for some rows of b, and returns the others in the same slice.
func (r Ranges) Filter(b *batch.Batch, of Ranges, rows []uint32) []uint32 {
	for i := range r {
		k := &r[i]
		if k.includes(&of[i]) {
			continue
		}
		if c := b.Find(k.column, k.id); c.Type.Layout() == schema.Fixed8 {
			rows = keepInside(c.Int64s(), k, rows)
		} else {
			rows = keepInside(c.Int32s(), k, rows)
		}
	}
	return rows
}

func keepInside[T int32 | int64](values []T, k *Range, rows []uint32) []uint32 {
	kept := rows[:0]
	for _, row := range rows {
		if k.mayContain(int64(values[row])) {
			kept = append(kept, row)
		}
	}
	return kept
}

// Overlap reports whether r may have a key within the ranges of.
func (r Ranges) Overlap(of Ranges) bool {
	for i := range r {
		if !r[i].mayOverlap(of[i].Lo, of[i].Hi) {
			return false
		}
	}
	return true
}

// includes reports whether k excludes no value of o.
func (k *Range) includes(o *Range) bool {
	return k.parts.bits == nil && o.Lo >= k.Lo && o.Hi <= k.Hi
}

func (k *Range) mayContain(v int64) bool {
	if v < k.Lo || v > k.Hi {
		return false
	}
	part := (uint64(v) - uint64(k.Lo)) >> k.parts.shift
	return k.parts.bits == nil || k.parts.bits[part/64]>>(part%64)&1 != 0
}

// MayContain reports whether an encoded key of a table with schema s may be in r.
func (r Ranges) MayContain(s *schema.Schema, key []byte) bool {
	for i := 0; i < len(s.Key) && len(r) > 0; i++ {
		c := &s.Columns[s.Key[i]]
		width := c.Type.Width()
		if c.Type.Layout() == schema.Bytes {
			width = bytes.Index(key, []byte{0, 1}) + 2 // see schema.AppendKeyBytes
		}
		if width == 0 || width > len(key) {
			return true
		}
		if c.ID == r[0].id {
			if !r[0].mayContain(keyInt(key[:width])) {
				return false
			}
			r = r[1:]
		}
		key = key[width:]
	}
	return true
}

// keyInt decodes 4 or 8 bytes from schema.AppendKeyInt.
func keyInt(b []byte) int64 {
	if len(b) == 4 {
		return int64(int32(binary.BigEndian.Uint32(b) ^ 1<<31))
	}
	return int64(binary.BigEndian.Uint64(b) ^ 1<<63)
}

// FirstWord returns the first 8 bytes of a key, padded with zeros.
func FirstWord(key []byte) uint64 {
	var padded [8]byte
	if len(key) < len(padded) {
		copy(padded[:], key)
		key = padded[:]
	}
	return binary.BigEndian.Uint64(key)
}
