package batch

// Packed text columns, which store what their values repeat only once.

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"weak"

	"github.com/cespare/xxhash/v2"

	"nyala/offsets/assert"
	"nyala/store/schema"
)

const (
	codesMax    = 256 // distinct values in a dictionary, so that a code is one byte
	codesSample = 64  // a dictionary is abandoned if so many first values are all distinct
	packRowsMin = 256 // smaller entries, such as those of a trickle, stay readable without a copy
	prefixMin   = 8   // a shorter prefix does not repay its second copy in each reader
)

// packing is the scratch memory of pack for one column.
type packing struct {
	codes      []byte // by row of the entry
	dictionary ColumnBuilder
}

// Packed reports whether s has a dictionary or a prefix. s may be nil.
func (s *Sparse) Packed() bool { return s != nil && s.words == nil && s.Spilled == nil }

// packable reports whether columns of a type may be packed.
func packable(t schema.Type) bool { return t.Layout() == schema.Bytes && !t.Nested() }

// pack chooses the form of text column i, whose values have p.length bytes, and updates p.
func (w *Write) pack(i int, p *columnPosition) {
	if (len(w.Refs) < packRowsMin && !assert.Invariants) || slices.Contains(w.Key, i) || !packable(w.Batches[0].Columns[i].Type) {
		return
	}
	g := &w.gathering
	for len(g.packings) <= i {
		g.packings = append(g.packings, packing{})
	}
	if k := &g.packings[i]; w.findCodes(i, k, p.length/2+2*len(w.Refs)) {
		p.packed, p.length = k, len(k.dictionary.values)
	} else if prefix, values := w.findPrefix(i); values > 1 {
		p.prefix, p.length = prefix, p.length-(values-1)*len(prefix)
	}
}

// findCodes builds the dictionary of column i. It gives up as soon as the values prove too many, or
// larger than limit bytes, so text that does not repeat costs a few dozen hashes per entry.
func (w *Write) findCodes(i int, k *packing, limit int) bool {
	var slots [4 * codesMax]uint16 // code+1, or 0
	var keys [codesMax + 1]textKey // by code+1
	d := &k.dictionary
	*d = ColumnBuilder{values: d.values[:0], offsets: append(d.offsets[:0], 0)}
	k.codes = slices.Grow(k.codes[:0], len(w.Refs))[:len(w.Refs)]
	for _, r := range w.gathering.runs {
		c := &w.Batches[r.batch].Columns[i]
		for n := r.from; n < r.to; n++ {
			v := c.Bytes(int(w.Refs[n].Row))
			key := keyOf(v)
			at := schema.Mix(key.head*0x9E3779B97F4A7C15, key.tail) % uint64(len(slots))
			for ; slots[at] != 0; at = (at + 1) % uint64(len(slots)) {
				if s := slots[at]; keys[s] == key && (len(v) <= 16 || string(d.values[d.offsets[s-1]:d.offsets[s]]) == string(v)) {
					break
				}
			}
			if slots[at] == 0 {
				if d.rows == codesMax || (d.rows == codesSample && n == d.rows) || len(d.values)+len(v)+4*d.rows > limit {
					return false
				}
				d.AppendBytes(v)
				slots[at] = uint16(d.rows)
				keys[d.rows] = key
			}
			k.codes[w.gathering.places[n]] = byte(slots[at] - 1)
		}
	}
	return d.rows > 0
}

// textKey identifies a value of up to 16 bytes. For a longer one, tail is a hash.
type textKey struct {
	head, tail uint64
	length     int
}

func keyOf(v []byte) textKey {
	switch le, n := binary.LittleEndian, len(v); {
	case n > 16:
		return textKey{head: 0, tail: xxhash.Sum64(v), length: n}
	case n >= 8:
		return textKey{head: le.Uint64(v), tail: le.Uint64(v[n-8:]), length: n}
	case n >= 4:
		return textKey{head: uint64(le.Uint32(v)), tail: uint64(le.Uint32(v[n-4:])), length: n}
	case n > 0:
		return textKey{head: uint64(v[0]) | uint64(v[n/2])<<8, tail: uint64(v[n-1]), length: n}
	}
	return textKey{}
}

// findPrefix returns the prefix that the values of column i share, and their number. That is 0 if
// the prefix is too short.
func (w *Write) findPrefix(i int) (prefix []byte, values int) {
	for _, r := range w.gathering.runs {
		c := &w.Batches[r.batch].Columns[i]
		for _, ref := range w.Refs[r.from:r.to] {
			v := c.Bytes(int(ref.Row))
			if len(v) == 0 && c.IsNull(int(ref.Row)) {
				continue
			}
			values++
			if values == 1 {
				prefix = v
			} else if !bytes.HasPrefix(v, prefix) {
				n := 0
				for n < len(v) && v[n] == prefix[n] {
					n++
				}
				prefix = prefix[:n]
			}
			if len(prefix) < prefixMin && (!assert.Invariants || len(prefix) == 0) {
				return nil, 0
			}
		}
	}
	return prefix, values
}

// offsetsBytes returns the size of the buffer that the directory lists as a text column's offsets.
func (p *columnPosition) offsetsBytes(rows int) int {
	if p.packed != nil {
		return (rows+7)&^7 + 4*len(p.packed.dictionary.offsets)
	}
	return 4 * (rows + 1)
}

// putPacked writes the flag and the shared bytes of a text column, and the codes of a dictionary.
func (p *columnPosition) putPacked(dst, d []byte) {
	if k := p.packed; k != nil {
		d[7] = dictionaryFlag
		copy(dst[len(pad(append(dst[:p.offsets], k.codes...))):], BytesOf(k.dictionary.offsets))
		copy(dst[p.values:], k.dictionary.values)
	} else if p.prefix != nil {
		d[7] = prefixFlag
		copy(dst[p.values:], p.prefix)
	}
}

// packed parses the buffers of a packed column. The dictionary has as many values as the highest
// code needs, so every code is valid once its buffers are.
func (c *cursor) packed(out *Column, flag byte, b buffers) (err error) {
	s := &Sparse{Values: Column{ID: out.ID, Type: out.Type, Rows: out.Rows}}
	out.Sparse = s
	if !packable(out.Type) || out.Rows == 0 {
		return fmt.Errorf("flags %d with %d rows of type %s", flag, out.Rows, out.Type)
	}
	if flag == dictionaryFlag {
		if s.Codes, err = c.slice(b.offsets, uint32(out.Rows)); err != nil {
			return err
		}
		s.Values.Rows = int(slices.Max(s.Codes)) + 1
		b.offsets = b.offsets + uint32(out.Rows+7)&^7
	}
	if err := c.values(&s.Values, b); err != nil {
		return err
	}
	offsets := s.Values.Offsets
	if flag == prefixFlag {
		s.Prefix = s.Values.Values[:offsets[0]]
		s.length = int64(len(s.Values.Values)) + int64(out.Rows-1)*int64(offsets[0])
	}
	for _, code := range s.Codes {
		s.length += int64(offsets[int(code)+1] - offsets[code])
	}
	if s.length > math.MaxInt32 {
		return fmt.Errorf("%d bytes of unpacked values, want at most %d", s.length, math.MaxInt32)
	}
	return nil
}

// unpacked is the values and offsets of a packed column in dense form.
type unpacked struct {
	values  []byte
	offsets []int32
}

// unpack returns a packed column in dense form. Repeated scans share the result until the next
// garbage collection, so it needs no place in a memory budget.
func (c *Column) unpack() *unpacked {
	s := c.Sparse
	if last := s.unpacked.Load(); last != nil {
		if u := last.Value(); u != nil {
			return u
		}
	}
	values, offsets := make([]byte, s.length+columnsTail), make([]int32, c.Rows+1)
	n := 0
	in := s.Values.Values
	starts := s.Values.Offsets
	for row := range c.Rows {
		switch {
		case c.IsNull(row):
		case s.Codes != nil:
			at := int(s.Codes[row])
			n += copyShort(values[n:], in[starts[at]:starts[at+1]])
		default:
			n += copyShort(values[n:], in[:starts[0]])
			n += copyShort(values[n:], in[starts[row]:starts[row+1]])
		}
		offsets[row+1] = int32(n)
	}
	u := &unpacked{values: values[:n], offsets: offsets}
	s.unpacked.Store(new(weak.Make(u)))
	return u
}

const shortBytes = 32

// copyShort is copy without a call for a short src. It may overwrite shortBytes bytes of dst.
func copyShort(dst, src []byte) int {
	if len(src) > shortBytes || cap(src) < shortBytes {
		return copy(dst, src)
	}
	*(*[16]byte)(dst), *(*[16]byte)(dst[16:]) = [16]byte(src[:16]), [16]byte(src[16:32])
	return len(src)
}
