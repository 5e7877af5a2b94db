package schema

// Formats values as JSON.

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"
)

// AppendText is the function AppendText for a column of any type. A nested value is written as JSON.
func (c *Column) AppendText(dst []byte, v Value) []byte {
	if c.Type.Nested() && !v.Null {
		return c.AppendJSON(dst, v)
	}
	return AppendText(dst, c.Type, v)
}

// AppendJSON appends v as JSON on one line. Non-finite floats become the strings "NaN", "Infinity"
// and "-Infinity". Decimals are numbers with all their digits. Binary values are base64. JSON values
// are embedded. A struct has all of its fields, also those that are null.
func (c *Column) AppendJSON(dst []byte, v Value) []byte { return c.appendJSON(dst, v, false) }

// AppendRecordJSON appends v as a record would have it: a struct has only its fields that are not
// null, under their names in records. JSON values keep their line breaks.
func (c *Column) AppendRecordJSON(dst []byte, v Value) []byte { return c.appendJSON(dst, v, true) }

func (c *Column) appendJSON(dst []byte, v Value, asRecord bool) []byte {
	switch k := c.Type.Kind; {
	case v.Null:
		return append(dst, "null"...)
	case c.Type.Nested():
		return c.appendCell(dst, v.Bytes, asRecord)
	case k == String:
		return AppendJSONString(dst, v.Bytes)
	case k == JSON && (asRecord || !bytes.ContainsAny(v.Bytes, "\r\n")):
		return append(dst, v.Bytes...)
	case k == JSON:
		for _, b := range v.Bytes { // valid JSON has raw line breaks only between tokens
			if b != '\n' && b != '\r' {
				dst = append(dst, b)
			}
		}
		return dst
	case k > String:
		return append(AppendText(append(dst, '"'), c.Type, v), '"')
	case math.IsNaN(v.Float):
		return append(dst, `"NaN"`...)
	case math.IsInf(v.Float, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(v.Float, -1):
		return append(dst, `"-Infinity"`...)
	case k == Float32 && !c.Type.Fits(v): // its field was widened after the reader got its type
		return AppendText(dst, c.Type.Wide(), v)
	}
	return AppendText(dst, c.Type, v)
}

func (c *Column) appendCell(dst, cell []byte, asRecord bool) []byte {
	brackets := c.Type.brackets()
	start := len(dst)
	dst = append(dst, brackets[0])
	c.EachItem(cell, func(f *Column, item []byte) {
		name := f.Name
		if asRecord && c.Type.Kind == Struct {
			name = f.RecordName()
			if item == nil {
				return
			}
		}
		if c.Type.Kind == Map && f.Nullable {
			dst = append(dst, ':')
		} else if len(dst) > start+1 {
			dst = append(dst, ',')
		}
		if c.Type.Kind == Struct {
			dst = append(AppendJSONString(dst, []byte(name)), ':')
		}
		dst = f.appendJSON(dst, ItemValue(f.Type, item), asRecord)
	})
	return append(dst, brackets[1])
}

// brackets returns the JSON of an empty nested value.
func (t Type) brackets() string {
	if t.Kind == List {
		return "[]"
	}
	return "{}"
}

// AppendJSONString quotes text as encoding/json does, without escaping HTML's characters.
func AppendJSONString(dst, text []byte) []byte {
	const hexDigits = "0123456789abcdef"
	dst = append(dst, '"')
	for {
		n := unescaped(text)
		dst = append(dst, text[:n]...)
		if n == len(text) {
			return append(dst, '"')
		}
		c := text[n]
		text = text[n+1:]
		switch {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c == '\n':
			dst = append(dst, '\\', 'n')
		case c == '\r':
			dst = append(dst, '\\', 'r')
		case c == '\t':
			dst = append(dst, '\\', 't')
		default:
			dst = append(dst, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15])
		}
	}
}

// unescaped returns the number of bytes at the start of text that JSON does not escape. It tests
// eight at a time: the subtractions set the high bit of the first byte that is below their operand.
func unescaped(text []byte) (n int) {
	const ones = 0x0101010101010101
	for ; n+8 <= len(text); n += 8 {
		w := binary.LittleEndian.Uint64(text[n:])
		control := w - ones*0x20
		quote := (w ^ ones*'"') - ones
		backslash := (w ^ ones*'\\') - ones
		if found := (control | quote | backslash) &^ w & (ones * 0x80); found != 0 {
			return n + bits.TrailingZeros64(found)/8
		}
	}
	for n < len(text) && text[n] >= 0x20 && text[n] != '"' && text[n] != '\\' {
		n++
	}
	return n
}
