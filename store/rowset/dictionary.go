package rowset

// Assigns dictionary ids to values in order of first appearance.

import (
	"encoding/binary"
	"math/bits"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"nyala/store/batch"
)

// dictionary assigns ids to values in order of first appearance. It is an open-addressing table
// whose slots hold a value's length and its first and last 8 bytes, so values of up to 16 bytes are
// compared without being loaded. A Go map of strings costs twice as much. For longer values, a hash
// replaces the last bytes, because URLs often share both prefix and suffix.
type dictionary struct {
	slots []dictSlot
	mask  uint64
	n     int
	data  []byte
	off   []uint32
	seen  []uint32 // by id: the last page that contained it, for the page's bounds

	pageData []byte // a page's distinct values, concatenated
	pageOff  []uint32
}

type dictSlot struct {
	head, tail uint64 // tail is the hash if the value exceeds 16 bytes
	id         uint32 // id+1, or 0 if the slot is empty
	length     uint32
}

const dictSlotsMin = 1 << 12

func (d *dictionary) reset() {
	if d.slots == nil {
		d.slots = make([]dictSlot, dictSlotsMin)
	}
	clear(d.slots)
	d.mask = uint64(len(d.slots) - 1)
	d.n = 0
	d.data = d.data[:0]
	d.off = append(d.off[:0], 0)
	d.seen = d.seen[:0]
}

func dictHash(head, tail uint64, length int) uint64 {
	hi, lo := bits.Mul64(head^0x9E3779B97F4A7C15, tail^0xD6E8FEB86659FD93^uint64(length)<<32)
	return hi ^ lo
}

func (d *dictionary) at(id int) []byte { return d.data[d.off[id]:d.off[id+1]] }

// size returns the dictionary's encoded size before compression.
func (d *dictionary) size(kind physical) int {
	if kind == physBytes {
		return len(d.data) + 4*d.n
	}
	return len(d.data)
}

func (d *dictionary) id(head, tail uint64, v []byte, page uint32) int32 {
	for i := dictHash(head, tail, len(v)) & d.mask; ; i = (i + 1) & d.mask {
		s := &d.slots[i]
		if s.head == head && s.tail == tail && s.length == uint32(len(v)) && s.id != 0 {
			if len(v) <= 16 || string(d.at(int(s.id-1))) == string(v) { // head and tail cover 16 bytes
				d.seen[s.id-1] = page
				return int32(s.id - 1)
			}
		}
		if s.id == 0 {
			d.n++
			*s = dictSlot{head: head, tail: tail, id: uint32(d.n), length: uint32(len(v))}
			d.data = append(d.data, v...)
			d.off = append(d.off, uint32(len(d.data)))
			d.seen = append(d.seen, page)
			if d.n*2 > len(d.slots) {
				d.double()
			}
			return int32(d.n - 1)
		}
	}
}

func (d *dictionary) double() {
	old := d.slots
	d.slots = make([]dictSlot, 2*len(old))
	d.mask = uint64(len(d.slots) - 1)
	for _, s := range old {
		if s.id == 0 {
			continue
		}
		i := dictHash(s.head, s.tail, int(s.length)) & d.mask
		for d.slots[i].id != 0 {
			i = (i + 1) & d.mask
		}
		d.slots[i] = s
	}
}

// appendIDs appends the ids of a span's values, and marks them as seen in page.
func (d *dictionary) appendIDs(dst []int32, kind physical, s *span, page uint32) []int32 {
	switch kind {
	case physInt32, physFloat:
		// A value that repeats the previous one needs no lookup.
		id := int32(-1)
		last := uint32(0)
		values := view[uint32](s.data)
		for i, value := range values {
			if value != last || id < 0 {
				id = d.id(uint64(value), 0, batch.BytesOf(values[i:i+1]), page)
				last = value
			}
			dst = append(dst, id)
		}
	case physInt64, physDouble:
		values := view[uint64](s.data)
		for i, value := range values {
			dst = append(dst, d.id(value, 0, batch.BytesOf(values[i:i+1]), page))
		}
	case physFixed16, physDecimal128:
		values := view[[2]uint64](s.data)
		for i, value := range values {
			dst = append(dst, d.id(value[0], value[1], batch.BytesOf(values[i:i+1]), page))
		}
	case physBytes:
		data := unsafe.Pointer(unsafe.SliceData(s.data))
		for i, offset := range s.off[:len(s.off)-1] {
			length := int(s.off[i+1] - offset)
			start := unsafe.Add(data, offset)

			// A head and a tail identify a value of up to 16 bytes, and may overlap. See dictSlot.
			value := unsafe.Slice((*byte)(start), length)
			tail := uint64(0)
			if length > 16 {
				tail = xxhash.Sum64(value)
			} else if length > 8 {
				tail = *(*uint64)(unsafe.Add(start, length-8))
			}
			dst = append(dst, d.id(load8(start, length), tail, value, page))
		}
	}
	return dst
}

// pageSpan returns a span of the distinct values in a page.
func (d *dictionary) pageSpan(page uint32) span {
	d.pageData = d.pageData[:0]
	d.pageOff = append(d.pageOff[:0], 0)
	for id, p := range d.seen {
		if p == page {
			d.pageData = append(d.pageData, d.at(id)...)
			d.pageOff = append(d.pageOff, uint32(len(d.pageData)))
		}
	}
	n := len(d.pageData)
	d.pageData = append(d.pageData, make([]byte, slack)...)
	return span{rows: len(d.pageOff) - 1, data: d.pageData[:n], off: d.pageOff}
}

// appendPlain appends the dictionary page's body.
func (d *dictionary) appendPlain(dst []byte, kind physical) []byte {
	if kind != physBytes {
		return append(dst, d.data...)
	}
	for i := range d.n {
		dst = append(binary.LittleEndian.AppendUint32(dst, d.off[i+1]-d.off[i]), d.at(i)...)
	}
	return dst
}
