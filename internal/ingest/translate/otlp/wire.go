package otlp

// Locating the fields of a message in the wire format.

import (
	"fmt"
	"iter"

	"google.golang.org/protobuf/encoding/protowire"

	"nyala/ingest/decode"
)

// value is a number, or length-delimited bytes.
type value struct {
	n uint64
	b []byte
}

// slots has, by field number, the value of each field of a message. For a list, b spans all its
// elements with their tags, and may have other fields between them.
type slots struct {
	of   [numberMax + 1]value
	seen uint32 // a bit for each field number
}

func (s *slots) has(f *field) bool { return s.seen&(1<<f.number) != 0 }

// consume reads a value. size is negative if there is none.
func consume(wire protowire.Type, data []byte) (v value, size int) {
	size = -1
	switch wire {
	case protowire.VarintType:
		v.n, size = protowire.ConsumeVarint(data)
	case protowire.Fixed64Type:
		v.n, size = protowire.ConsumeFixed64(data)
	case protowire.Fixed32Type:
		var n uint32
		n, size = protowire.ConsumeFixed32(data)
		v.n = uint64(n)
	case protowire.BytesType:
		v.b, size = protowire.ConsumeBytes(data)
	}
	return v, size
}

// next reads the first field of data. size is 0 if it is not complete.
func next(data []byte) (number protowire.Number, wire protowire.Type, v value, size int) {
	if number, wire, at := protowire.ConsumeTag(data); at > 0 {
		v, size = consume(wire, data[at:])
		if size > 0 {
			return number, wire, v, at + size
		}
	}
	return 0, 0, v, 0
}

// scan locates the fields of a message, and notes those that the protocol does not have.
func (w *walk) scan(m *message, data []byte, s *slots) {
	var first [numberMax + 1]int32
	for at := 0; at < len(data) && w.ok(); {
		number, wire, v, size := next(data[at:])
		var f *field
		if number <= numberMax {
			f = m.byNumber[number]
		}
		switch {
		case size == 0:
			w.fail(decode.BadSyntax, "an incomplete field in "+m.name)
		case f == nil && number == memberNumber && w.isJSON:
			w.unknown = append(append(fmt.Appendf(w.unknown, `{"%s":{`, m.name), v.b...), "}},"...)
		case f == nil:
			w.unknown = append(decode.AppendBase64(fmt.Appendf(w.unknown, `{"%s":`, m.name), data[at:at+size]), "},"...)
		case wire != f.wire && (!f.list || wire != protowire.BytesType):
			w.fail(decode.BadSyntax, fmt.Sprintf("wire type %d for %s", wire, f.name))
		case s.has(f) && !f.list:
			w.fail(decode.BadSyntax, f.name+" twice")
		default:
			if !s.has(f) {
				first[number] = int32(at)
			}
			if f.list {
				v.b = data[first[number] : at+size]
			}
			s.of[number] = v
			s.seen |= 1 << number
			w.marked = w.marked || f.name == w.mark
		}
		at += size
	}
}

// each iterates over the elements of a scanned list.
func (w *walk) each(f *field, data []byte) iter.Seq[value] {
	return func(yield func(value) bool) {
		for len(data) > 0 && w.ok() {
			number, wire, v, size := next(data)
			data = data[size:]
			if number != f.number {
				continue
			} else if wire == f.wire && !yield(v) {
				return
			}
			for packed := v.b; wire != f.wire && len(packed) > 0 && w.ok(); packed = packed[max(size, 0):] {
				v, size = consume(f.wire, packed)
				if size < 0 {
					w.fail(decode.BadSyntax, "an incomplete number in "+f.name)
				} else if !yield(v) {
					return
				}
			}
		}
	}
}
