package protobuf

// The wire format: locating the fields of a message.

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"nyala/ingest/decode"
)

// slot is the location of a field in its message's bytes. It is zero for an absent field. In a
// oneof's slot, n is the slot of the field that is set, plus one.
type slot struct {
	n        uint64 // the last value, if that is a number
	from, to int32  // the bytes of the last value, without its length
	first    int32  // the tag of the first value
	count    int32  // number of occurrences
}

// scan locates the fields of a message. The caller frees the slots with release, in LIFO order.
// strict rejects fields that the schema does not have.
func (d *Decoder) scan(m *message, data []byte, strict bool) ([]slot, decode.Reason) {
	d.depth++
	if d.depth > depthMax {
		return nil, d.Refuse(decode.TooDeep, fmt.Sprintf("at most %d levels of messages", depthMax))
	}

	if d.used+m.slots > len(d.slots) {
		d.slots = make([]slot, 2*(d.used+m.slots)) // the enclosing messages keep their old slots
	}
	slots := d.slots[d.used : d.used+m.slots]
	d.used += m.slots
	clear(slots)

	for at := 0; at < len(data); {
		tag, n, from, to, next := consume(data, at)
		if next < 0 {
			return nil, d.broken(decode.BadSyntax, at, "bytes that are not a complete field", "a message "+m.name)
		}
		f := m.byNumber(tag >> 3)
		switch wire := protowire.Type(tag & 7); {
		case f == nil && strict:
			return nil, d.broken(decode.UnknownField, at, fmt.Sprintf("field number %d, which %s does not have", tag>>3, m.name), wantKnown)
		case f == nil:
			d.Unmapped()
			at = next
			continue
		case !f.takes(wire):
			return nil, d.broken(decode.BadSyntax, at, fmt.Sprintf("wire type %d for field %s", wire, f.name),
				fmt.Sprintf("its kind %s: the record is not a message %s", f.kind, m.name))
		}

		// Setting a member of a oneof unsets the previous one. The oneof's own slot has the slot of
		// that member, plus one.
		if f.oneof != 0 {
			if other := int(slots[f.oneof].n) - 1; other >= 0 && other != f.slot {
				slots[other] = slot{}
			}
			slots[f.oneof].n = uint64(f.slot + 1)
		}

		// Only the last occurrence is recorded. The others can be found again from the first.
		s := &slots[f.slot]
		if s.count == 0 {
			s.first = int32(at)
		}
		s.n = n
		s.from = int32(from)
		s.to = int32(to)
		s.count++
		at = next
	}
	return slots, ""
}

// release frees the slots of the last scanned message. It is not needed after an error.
func (d *Decoder) release(slots []slot) {
	d.depth--
	d.used -= len(slots)
}

// broken records an error at an offset in the last scanned message.
func (d *Decoder) broken(reason decode.Reason, at int, got, want string) decode.Reason {
	if d.depth == 1 {
		d.at = at
	}
	d.Fault.Got = got
	return d.Refuse(reason, want)
}

// consume reads the field at a position. Its value is n, or data[from:to]. next is the position
// after the field, or negative if the field is incomplete.
func consume(data []byte, at int) (tag, n uint64, from, to, next int) {
	// Most tags, numbers and lengths have one byte, which is read without a call.
	tag, size := uint64(data[at]), 1
	if tag >= 0x80 {
		tag, size = protowire.ConsumeVarint(data[at:])
	}
	at += size
	if size < 0 || tag < 8 || tag>>3 > uint64(protowire.MaxValidNumber) || at >= len(data) {
		return 0, 0, 0, 0, -1
	}

	wire := protowire.Type(tag & 7)
	switch {
	case wire == protowire.StartGroupType:
		var body []byte
		body, size = protowire.ConsumeGroup(protowire.Number(tag>>3), data[at:])
		if size >= 0 {
			return tag, 0, at, at + len(body), at + size
		}
	case data[at] < 0x80 && (wire == protowire.VarintType || wire == protowire.BytesType):
		n, size = uint64(data[at]), 1
	default:
		n, size = consumeNumber(wire, data[at:])
	}

	// For bytes, the number that was read is their length.
	at += size
	switch {
	case size < 0 || (wire == protowire.BytesType && n > uint64(len(data)-at)):
		return 0, 0, 0, 0, -1
	case wire == protowire.BytesType:
		return tag, 0, at, at + int(n), at + int(n)
	}
	return tag, n, at, at, at
}

// consumeNumber reads a number, or the length of bytes. size is negative if there is none.
func consumeNumber(wire protowire.Type, data []byte) (n uint64, size int) {
	switch wire {
	case protowire.VarintType, protowire.BytesType:
		return protowire.ConsumeVarint(data)
	case protowire.Fixed64Type:
		return protowire.ConsumeFixed64(data)
	case protowire.Fixed32Type:
		v, size := protowire.ConsumeFixed32(data)
		return uint64(v), size
	}
	return 0, -1
}

// values iterates over all values of one field in a scanned message.
type values struct {
	value        // the current value; set by next
	tagAt   int  // where its tag is
	damaged bool // the last packed number is truncated
	field   *field
	data    []byte
	at, end int
	packed  []byte // the remaining packed numbers
}

func valuesOf(f *field, data []byte, s *slot) values {
	return values{field: f, data: data, at: int(s.first), end: int(s.from)}
}

func (v *values) next() bool {
	for len(v.packed) == 0 {
		if v.at >= v.end {
			return false
		}
		tag, n, from, to, next := consume(v.data, v.at)
		v.tagAt = v.at
		v.at = next
		if tag>>3 != uint64(v.field.number) {
			continue
		}
		if protowire.Type(tag&7) == v.field.wire {
			v.value = value{n: n, b: v.data[from:to]}
			return true
		}
		v.packed = v.data[from:to]
	}
	n, size := consumeNumber(v.field.wire, v.packed)
	v.damaged = size < 0
	if v.damaged {
		return false
	}
	v.n = n
	v.packed = v.packed[size:]
	return true
}

// single returns the value of a non-repeated field. If it occurs several times, the last scalar
// wins, and messages are merged.
func (d *Decoder) single(f *field, data []byte, s *slot) (value, decode.Reason) {
	switch {
	case s.count == 0:
		return f.fallback, ""
	case s.count == 1 || f.message == nil:
		return value{n: s.n, b: data[s.from:s.to]}, ""
	}
	// Protobuf defines merging messages as concatenating their bytes.
	size := 0
	for parts := valuesOf(f, data, s); parts.next(); size += len(parts.b) {
		slots, reason := d.scan(f.message, parts.b, false) // each part must be complete on its own
		if reason != "" {
			return value{}, reason
		}
		d.release(slots)
	}
	if reason := d.spend(size); reason != "" {
		return value{}, reason
	}
	merged := make([]byte, 0, size)
	for parts := valuesOf(f, data, s); parts.next(); {
		merged = append(merged, parts.b...)
	}
	return value{b: merged}, ""
}
