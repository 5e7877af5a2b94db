package store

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

// keyRanges holds a rowset's minimum and maximum for each key column that is a 4- or 8-byte number.
// Most streams have a time or a counter in their keys, so new rows lie above all stored ones and
// need no lookup. One comparison of cached values suffices, whereas a Bloom filter or an
// index costs a cache miss per row. The values are Parquet's page bounds, which scans use in the
// same way (small materialized aggregates, Moerkotte: VLDB 1998).
type keyRanges []keyRange

type keyRange struct {
	column int // position in the schema with which the ranges were created
	id     schema.ColumnID
	lo, hi int64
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

// newKeyRanges returns the ranges of an empty rowset.
func newKeyRanges(s *schema.Schema) (r keyRanges) {
	for _, k := range s.Key {
		if t := s.Columns[k].Type; t.Integral() && t.Width() >= 4 {
			r = append(r, keyRange{column: k, id: s.Columns[k].ID, lo: math.MaxInt64, hi: math.MinInt64})
		}
	}
	return r
}

// rangesOfDisk returns the ranges of a DiskRowSet.
func rangesOfDisk(s *schema.Schema, of *rowset.Summary) keyRanges {
	r := newKeyRanges(s)
	for i := range r {
		r[i].lo, r[i].hi = rangeOf(of, r[i].id)
	}
	return r
}

// rangeOf returns bounds of a column's values.
func rangeOf(s *rowset.Summary, column schema.ColumnID) (lo, hi int64) {
	for _, r := range s.Ranges {
		if r.ID == column {
			return r.Least, r.Greatest
		}
	}
	return math.MinInt64, math.MaxInt64
}

// divide records which parts of the ranges contain rows. batches must include all rows of the
// DiskRowSet, and may include others.
func (r keyRanges) divide(batches []memBatch) {
	for i := range r {
		k := &r[i]
		if k.hi < k.lo {
			continue
		}
		width := uint64(k.hi) - uint64(k.lo)
		k.parts.shift = uint(max(0, bits.Len64(width)-partsLog))
		k.parts.bits = make([]uint64, width>>k.parts.shift/64+1)
		var used usedParts
		for _, b := range batches {
			if c := b.rows.Find(k.column, k.id); c.Type.Layout() == schema.Fixed8 {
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

func takeParts[T int32 | int64](k *keyRange, used *usedParts, values []T) {
	lo := uint64(k.lo)
	width := uint64(k.hi) - uint64(k.lo)
	shift := k.parts.shift % 64
	for _, v := range values {
		if at := uint64(int64(v)) - lo; at <= width { // skip rows that were dropped from the file
			used[at>>shift] = 1
		}
	}
}

// mayOverlap reports whether there may be keys in [lo, hi].
func (k *keyRange) mayOverlap(lo, hi int64) bool {
	if hi < k.lo || lo > k.hi {
		return false
	}
	if k.parts.bits == nil {
		return true
	}
	from := (uint64(max(lo, k.lo)) - uint64(k.lo)) >> k.parts.shift
	to := (uint64(min(hi, k.hi)) - uint64(k.lo)) >> k.parts.shift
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

// reset empties the ranges.
func (r keyRanges) reset() {
	for i := range r {
		r[i].lo, r[i].hi = math.MaxInt64, math.MinInt64
	}
}

// take extends r to cover a non-empty batch.
func (r keyRanges) take(b *batch.Batch) {
	for i := range r {
		k := &r[i]
		if c := b.Find(k.column, k.id); c.Type.Layout() == schema.Fixed8 {
			k.lo, k.hi = widened(k.lo, k.hi, c.Int64s())
		} else {
			k.lo, k.hi = widened(k.lo, k.hi, c.Int32s())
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

// join extends r to cover o.
func (r keyRanges) join(o keyRanges) {
	for i := range r {
		r[i].lo, r[i].hi = min(r[i].lo, o[i].lo), max(r[i].hi, o[i].hi)
		r[i].parts = keyParts{}
	}
}

// exclude marks in skip the rows of b that cannot be in r, given the ranges of b in of. If that is
// all rows, it returns false and leaves skip unchanged.
func (r keyRanges) exclude(b *batch.Batch, of keyRanges, skip []bool) (some bool) {
	if !r.overlap(of) {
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

func skipOutside[T int32 | int64](values []T, k *keyRange, skip []bool) {
	for i, v := range values {
		if !k.mayContain(int64(v)) {
			skip[i] = true
		}
	}
}

// filter is like exclude for some rows of b, and returns the others in the same slice.
func (r keyRanges) filter(b *batch.Batch, of keyRanges, rows []uint32) []uint32 {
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

func keepInside[T int32 | int64](values []T, k *keyRange, rows []uint32) []uint32 {
	kept := rows[:0]
	for _, row := range rows {
		if k.mayContain(int64(values[row])) {
			kept = append(kept, row)
		}
	}
	return kept
}

// overlap reports whether r may have a key within the ranges of.
func (r keyRanges) overlap(of keyRanges) bool {
	for i := range r {
		if !r[i].mayOverlap(of[i].lo, of[i].hi) {
			return false
		}
	}
	return true
}

// includes reports whether k excludes no value of o.
func (k *keyRange) includes(o *keyRange) bool {
	return k.parts.bits == nil && o.lo >= k.lo && o.hi <= k.hi
}

func (k *keyRange) mayContain(v int64) bool {
	if v < k.lo || v > k.hi {
		return false
	}
	part := (uint64(v) - uint64(k.lo)) >> k.parts.shift
	return k.parts.bits == nil || k.parts.bits[part/64]>>(part%64)&1 != 0
}

// mayContain reports whether an encoded key of a table with schema s may be in r.
func (r keyRanges) mayContain(s *schema.Schema, key []byte) bool {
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

// mayHave marks in scratch.skip the keys of b that are already found or lie outside r. It reports
// whether any key may still need a lookup.
func (t *Tablet) mayHave(r keyRanges, b *batch.Batch) bool {
	x := &t.scratch
	x.skip = append(x.skip[:0], x.found...)
	return r.exclude(b, x.ranges, x.skip)
}
