package rowset

// Copies the values of a source's rows into a span.

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"unsafe"

	"nyala/offsets/assert"
	"nyala/store/schema"
)

// take implements columns.
func (s *source) take(at, n, limit int) span {
	if s.scattered.active {
		return s.takeScattered(at, n, limit)
	}
	refs := s.refs[at : at+n]
	sp := span{rows: n}
	if s.nulls {
		s.gatherValid(refs, &sp)
	}
	if s.sparse {
		s.gatherSparse(refs, &sp, limit)
	} else {
		s.gatherValues(refs, &sp, limit)
	}
	return sp
}

// gatherSparse is gatherValues for a column with sparse pieces. It gives the same span.
func (s *source) gatherSparse(refs []Ref, sp *span, limit int) {
	s.present = s.present[:0]
	for row := range ones(s.valid) {
		r := refs[row]
		if sparse := s.pieces[r.Batch].sparse; sparse != nil {
			r.Row = sparse.Index(r.Row)
		}
		s.present = append(s.present, r)
	}
	s.gatherPresent(sp, limit)
}

// gatherPresent gathers the values of s.present, whose rows are those of s.valid.
func (s *source) gatherPresent(sp *span, limit int) {
	values := span{rows: len(s.present)}
	s.gatherValues(s.present, &values, limit)
	sp.data, sp.off = values.data, values.off
	if s.layout != schema.Bytes || len(sp.data) < limit {
		return
	}
	for row := range ones(s.valid) { // the span ends with the value that reached the limit
		values.rows--
		if values.rows == 0 {
			s.truncate(sp, row+1)
			return
		}
	}
}

// ones iterates over the positions of the set bits of a bitmap.
func ones(bitmap []byte) iter.Seq[int] {
	return func(yield func(int) bool) {
		for at := 0; at < len(bitmap); at += 8 {
			var word [8]byte
			copy(word[:], bitmap[at:])
			for w := binary.LittleEndian.Uint64(word[:]); w != 0; w &= w - 1 {
				if !yield(8*at + bits.TrailingZeros64(w)) {
					return
				}
			}
		}
	}
}

// gatherValues gathers the values of refs that are not null.
func (s *source) gatherValues(refs []Ref, sp *span, limit int) {
	s.data = grow(s.data, len(refs)*max(s.kind.width(), 1)+slack)
	switch s.layout {
	case schema.Bits:
		s.gatherBits(refs, sp)
	case schema.Fixed1:
		gatherWide[int8](s, refs, sp)
	case schema.Fixed2:
		gatherWide[int16](s, refs, sp)
	case schema.Fixed4:
		gatherFixed[uint32](s, refs, sp)
	case schema.Fixed8:
		gatherFixed[uint64](s, refs, sp)
	case schema.Fixed16:
		gatherFixed[[2]uint64](s, refs, sp)
	case schema.Bytes:
		s.gatherBytes(refs, sp, limit)
	}
}

func (s *source) gatherValid(refs []Ref, sp *span) {
	s.valid = grow(s.valid, (len(refs)+7)/8)
	n := 0
	pieces := s.pieces
	for at := 0; at < len(refs); at += 8 {
		var b byte
		for i, r := range refs[at:min(at+8, len(refs))] {
			v := byte(1)
			if p := pieces[r.Batch].valid; p != nil {
				v = *(*byte)(unsafe.Add(p, r.Row>>3)) >> (r.Row & 7) & 1
			}
			b |= v << (i & 7)
		}
		s.valid[at>>3] = b
		n += bits.OnesCount8(b)
	}
	sp.nulls = len(refs) - n
	if sp.nulls > 0 {
		sp.valid = s.valid
	}
}

// bit is bit i of a bitmap.
func bit(b []byte, i int) byte { return b[i>>3] >> (i & 7) & 1 }

func (s *source) gatherBits(refs []Ref, sp *span) {
	d := s.data
	clear(d[:len(refs)/8+1])
	j := 0
	for i, r := range refs {
		if sp.valid != nil && bit(sp.valid, i) == 0 {
			continue
		}
		v := *(*byte)(unsafe.Add(s.pieces[r.Batch].values, r.Row>>3)) >> (r.Row & 7) & 1
		d[j>>3] |= v << (j & 7)
		j++
	}
	sp.data = d[:(j+7)/8]
}

func gatherFixed[T uint32 | uint64 | [2]uint64](s *source, refs []Ref, sp *span) {
	var zero T
	size := unsafe.Sizeof(zero)
	dst := unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(s.data))), len(refs)+1)
	if sp.valid == nil {
		for i, r := range refs {
			dst[i] = *(*T)(unsafe.Add(s.pieces[r.Batch].values, uintptr(r.Row)*size))
		}
	} else {
		j := 0
		for i, r := range refs {
			dst[j] = *(*T)(unsafe.Add(s.pieces[r.Batch].values, uintptr(r.Row)*size))
			j += int(bit(sp.valid, i))
		}
	}
	sp.data = s.data[:sp.values()*int(size)]
}

// gatherWide widens to int32, the smallest integer that Parquet has.
func gatherWide[T int8 | int16](s *source, refs []Ref, sp *span) {
	var zero T
	size := unsafe.Sizeof(zero)
	dst := unsafe.Slice((*int32)(unsafe.Pointer(unsafe.SliceData(s.data))), len(refs)+1)
	j := 0
	for i, r := range refs {
		dst[j] = int32(*(*T)(unsafe.Add(s.pieces[r.Batch].values, uintptr(r.Row)*size)))
		if sp.valid == nil {
			j++
		} else {
			j += int(bit(sp.valid, i))
		}
	}
	sp.data = s.data[:sp.values()*4]
}

// gatherBytes gathers values of variable length. It ends the span with the value that reaches limit
// bytes.
func (s *source) gatherBytes(refs []Ref, sp *span, limit int) {
	s.off = grow(s.off, sp.values()+1)
	data := s.data[:cap(s.data)]
	pos := 0
	values := 0
	s.off[0] = 0

	for i, ref := range refs {
		if pos >= limit {
			s.truncate(sp, i)
			break
		}
		if sp.valid != nil && bit(sp.valid, i) == 0 {
			continue
		}

		// In a dictionary, the row's code selects the value.
		piece := &s.pieces[ref.Batch]
		if piece.codes != nil {
			ref.Row = uint32(*(*byte)(unsafe.Add(piece.codes, ref.Row)))
		}
		bounds := (*[2]int32)(unsafe.Add(piece.off, uintptr(ref.Row)*4))
		from, length := uint(bounds[0]), int(bounds[1]-bounds[0])

		// The slack lets the copies below pass the value's end. The comparison is unsigned, so that
		// a negative size also leads to the assertion.
		if uint(pos+piece.prefix+length+slack) > uint(len(data)) {
			assert.That(length >= 0, "rowset: a batch has decreasing offsets")
			data = append(make([]byte, 0, 2*(pos+piece.prefix+length+slack)+1<<16), data[:pos]...)
			data = data[:cap(data)]
		}
		if piece.prefix > 0 {
			pos += copy(data[pos:], unsafe.Slice((*byte)(piece.values), piece.prefix))
		}

		// Calling copy costs more than moving a short value. Such a value is moved in full words,
		// which may pass its end, but not that of its buffer.
		if uint(length) <= 16 && from+16 <= uint(piece.limit) {
			*(*[2]uint64)(unsafe.Pointer(&data[pos])) = *(*[2]uint64)(unsafe.Add(piece.values, from))
		} else if uint(length) <= slack && from+slack <= uint(piece.limit) {
			src := unsafe.Add(piece.values, from)
			for at := 0; at < length; at += 16 {
				*(*[2]uint64)(unsafe.Pointer(&data[pos+at])) = *(*[2]uint64)(unsafe.Add(src, at))
			}
		} else if piece.spilled != nil { // its limit is 0
			copy(data[pos:pos+length], piece.spilled.Read(int(ref.Row), int(ref.Row)+1))
		} else {
			copy(data[pos:pos+length], unsafe.Slice((*byte)(piece.values), piece.limit)[from:from+uint(length)])
		}

		pos += length
		values++
		s.off[values] = uint32(pos)
	}

	s.data = data
	sp.data, sp.off = data[:pos], s.off[:values+1]
}

// truncate truncates a span to its first n rows.
func (s *source) truncate(sp *span, n int) {
	sp.rows = n
	if sp.valid == nil {
		return
	}
	sp.valid = sp.valid[:(n+7)/8]
	if n&7 != 0 {
		sp.valid[n>>3] &= 1<<(n&7) - 1
	}
	sp.nulls = n - countOnes(sp.valid)
	if sp.nulls == 0 {
		sp.valid = nil
	}
}
