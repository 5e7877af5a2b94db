package hbase

// The value of one part of a key. Each function returns what it wants if the bytes do not fit.

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"strconv"

	"nyala/store/schema"
)

func (p *part) appendValue(dst, v []byte) (_ []byte, want string) {
	if p.Descending {
		v = Inverted(v)
	}
	switch kind := p.typ.Kind; {
	case p.Pattern != "":
		at, ok := p.pattern.parse(v)
		if !ok {
			return nil, "a time as " + p.Pattern
		}
		return appendKeyTime(dst, at, p.typ)
	case p.isNumber():
		return p.appendNumber(dst, v)
	case kind == schema.Decimal:
		number, ok := phoenixDecimal(v)
		if _, err := schema.ParseValue(p.typ, number); !ok || err != nil {
			return nil, "a DECIMAL of Phoenix that fits " + p.typ.String()
		}
		return append(dst, number...), ""
	case kind == schema.UUID && p.Encoding == Text:
		id, err := schema.ParseValue(p.typ, string(v))
		if err != nil || (!bytes.Equal(v, schema.AppendText(nil, p.typ, id)) && string(v) != hex.EncodeToString(id.Bytes)) {
			return nil, "a UUID in lower case; a string column takes any text"
		}
		v = id.Bytes
	case kind == schema.String && p.Encoding == Phoenix && p.Length > 0:
		v = bytes.TrimRight(v, " ") // the padding of a CHAR
	}
	return appendValue(dst, v, p.typ, false)
}

func (p *part) appendNumber(dst, v []byte) (_ []byte, want string) {
	var n int64
	if p.Encoding == Phoenix {
		v = withSignFlipped(v)
	}
	switch {
	case p.Encoding == Text:
		n, want = parseDigits(v, p.Length)
		if want != "" {
			return nil, want
		}
	case len(v) == phoenixTimestampBytes:
		at, ok := phoenixTimestamp(v)
		if !ok {
			return nil, "a TIMESTAMP of Phoenix"
		}
		return appendKeyTime(dst, at, p.typ)
	default:
		n = integerOf(v)
	}
	if p.Reversed {
		n = p.Max - n // it wraps as in Java, so different numbers stay different
	}
	if isTime(p.typ) {
		return appendKeyTime(dst, timeOf(n, p.unit), p.typ)
	}
	if unused := 64 - 8*p.typ.Width(); n<<unused>>unused != n {
		return nil, "a number that fits " + p.typ.String()
	}
	return strconv.AppendInt(dst, n, 10), ""
}

// parseDigits accepts only what %d writes, padded with zeros to the length.
func parseDigits(v []byte, length int) (n int64, want string) {
	n, err := strconv.ParseInt(string(v), 10, 64)
	switch {
	case err == nil && string(v) == fmt.Sprintf("%0*d", length, n):
		return n, ""
	case length > 0:
		return 0, fmt.Sprintf("an integer of %d digits", length)
	}
	return 0, "an integer without leading zeros or a plus sign; set length if it is padded"
}

// Inverted returns a copy with all bits inverted, which sorts in descending order.
func Inverted(v []byte) []byte {
	out := make([]byte, len(v))
	for i, b := range v {
		out[i] = ^b
	}
	return out
}
