package protobuf

// Messages with their length in front, as writeDelimitedTo writes them.

import (
	"bytes"
	"unicode"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"nyala/ingest/decode"
)

// openValue is open for a value that is one message.
func (d *Decoder) openValue(data []byte) (r *root, body []byte, reason decode.Reason) {
	if d.Options.Given.LengthPrefixed {
		r, _, _ = d.open(d.values, nil)
		d.begin(data)
		body, size := protowire.ConsumeBytes(data)
		if size < 0 {
			return nil, nil, d.badLength(0)
		} else if size < len(data) {
			d.Fault.Got = "more bytes after the first length and its message"
			return nil, nil, d.Stop(decode.BadSyntax, -1, size, `one message: set rows: "." for several, or remove length_prefixed`)
		}
		return r, body, ""
	}
	r, body, reason = d.open(d.values, data)
	if reason == "" && d.Options.Given.Value != "" && r.message.looksPrefixed(body) {
		d.Fault.Got = "a message with its length in front"
		return nil, nil, d.Stop(decode.BadSyntax, -1, 0, "a bare message: set length_prefixed: true")
	}
	return r, body, reason
}

// splitPrefixed adds each of a value's messages as a row.
func (d *Decoder) splitPrefixed(data []byte, to *decode.Batches) decode.Reason {
	r, _, reason := d.open(d.values, nil)
	for at := 0; at < len(data) && reason == ""; {
		body, size := protowire.ConsumeBytes(data[at:])
		if size < 0 {
			return d.badLength(at)
		}
		at += size
		reason = to.Add(1, decode.Element{Bytes: body, At: at - len(body), Type: r})
	}
	return reason
}

func (d *Decoder) badLength(at int) decode.Reason {
	d.Fault.Got = "a length that exceeds the record"
	return d.Stop(decode.BadSyntax, -1, at, "a message after its length: for bare messages, remove length_prefixed")
}

// looksPrefixed reports whether data is better explained as lengths and messages than as one message.
// A length is also a valid tag, so both readings may be possible. If the bare one is exact, it wins.
func (m *message) looksPrefixed(data []byte) bool {
	prefixed := 0
	for rest := data; len(rest) > 0; {
		body, size := protowire.ConsumeBytes(rest)
		fit, _, valid := m.fit(body)
		if size < 0 || !valid {
			return false
		}
		prefixed += fit
		rest = rest[size:]
	}
	bare, exact, valid := m.fit(data)
	return !valid || (!exact && prefixed > bare)
}

// fit counts the known fields in data, less those that are out of order. Serializers write fields by
// ascending number, except that Go's writes oneofs last. A string that is not text does not count.
// exact means that all fields count.
func (m *message) fit(data []byte) (fit int, exact, valid bool) {
	exact = true
	for at, last := 0, uint64(0); at < len(data); {
		tag, _, from, to, next := consume(data, at)
		f := m.byNumber(tag >> 3)
		switch {
		case next < 0 || (f != nil && !f.takes(protowire.Type(tag&7))):
			return 0, false, false
		case f != nil && f.oneof != 0:
			fit++
			tag = last << 3
		case tag>>3 < last || (f != nil && tag>>3 == last && !f.repeated):
			fit--
			exact = false
		case f != nil && (f.kind != protoreflect.StringKind || !bytes.ContainsFunc(data[from:to], isBinary)):
			fit++
		default:
			exact = false
		}
		at = next
		last = tag >> 3
	}
	return fit, exact, true
}

func isBinary(r rune) bool { return (r < ' ' && !unicode.IsSpace(r)) || r == unicode.ReplacementChar }
