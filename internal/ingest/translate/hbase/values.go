package hbase

// Values, which are text or what Java's Bytes.toBytes writes.

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"unicode"
	"unicode/utf8"

	"nyala/ingest/decode"
	"nyala/internal/ingest/translate"
	"nyala/store/schema"
)

// KindOf guesses the type of a column from one value. A float is told from an integer by its exponent.
func KindOf(v []byte) schema.Kind {
	control := func(c rune) bool { return unicode.IsControl(c) && !unicode.IsSpace(c) }
	switch {
	case utf8.Valid(v) && !bytes.ContainsFunc(v, control):
		return schema.String
	case len(v) == 8 && usual(floatOf(v)):
		return schema.Float64
	case len(v) == 8:
		return schema.Int64
	case len(v) == 4 && usual(floatOf(v)):
		return schema.Float32
	case len(v) == 4:
		return schema.Int32
	case len(v) == 2:
		return schema.Int16
	case len(v) == 1 && (v[0] == 0 || v[0] == 0xff):
		return schema.Bool
	}
	return schema.Binary
}

func usual(f float64) bool { return 1e-9 < math.Abs(f) && math.Abs(f) < 1e12 }

// IsZero reports whether v is a zero, which looks the same as an integer and as a float.
func IsZero(v []byte) bool { return (len(v) == 4 || len(v) == 8) && integerOf(v) == 0 }

func integerOf(v []byte) (n int64) {
	for _, b := range v {
		n = n<<8 | int64(b)
	}
	unused := 64 - 8*len(v)
	return n << unused >> unused
}

func floatOf(v []byte) float64 {
	if len(v) == 4 {
		return float64(math.Float32frombits(binary.BigEndian.Uint32(v)))
	}
	return math.Float64frombits(binary.BigEndian.Uint64(v))
}

// appendEncoded is appendValue for any encoding.
func appendEncoded(dst, v []byte, c *schema.Column, encoding string) (_ []byte, want string) {
	switch {
	case encoding == Bytes || encoding == Text:
		return appendValue(dst, v, c.Type, encoding == Text)
	case c.Type.Kind == schema.Bool && IsPhoenixEmptyCell(c.Cell):
		return append(dst, "true"...), ""
	}
	return appendPhoenix(dst, v, c.Type, encoding == phoenixUnsigned)
}

// appendValue appends a value as JSON for a column. If it does not fit, want says what would.
func appendValue(dst, v []byte, t schema.Type, isText bool) (_ []byte, want string) {
	const orText = `, as Bytes.toBytes writes it; if the values are text, list the cell in the connector's hbase.text`
	switch kind, width := t.Kind, t.Width(); {
	case kind == schema.Binary:
		return translate.AppendBinary(dst, v), ""
	case len(v) == 0 && kind != schema.String:
		return append(dst, "null"...), ""
	case kind == schema.UUID && len(v) == 16:
		return fmt.Appendf(dst, `"%x"`, v), ""
	case kind == schema.JSON:
		if end, fault := decode.SkipValue(v, decode.Space(v, 0), 1); fault != "" || decode.Space(v, end) < len(v) {
			return nil, "valid JSON"
		}
		return append(dst, v...), ""
	case isText, t.Layout() == schema.Bytes, kind == schema.UUID, kind == schema.Date:
		if !utf8.Valid(v) {
			return nil, "UTF-8; a binary column takes any value"
		}
		return decode.AppendQuoted(dst, v), ""
	case kind == schema.Decimal:
		if len(v) < 5 || len(v) > 4+17 || math.Abs(float64(integerOf(v[:4]))) > 100 {
			return nil, "a BigDecimal" + orText
		}
		unscaled := big.NewInt(integerOf(v[4:5]))
		unscaled.Lsh(unscaled, uint(8*len(v[5:]))).Add(unscaled, new(big.Int).SetBytes(v[5:]))
		return fmt.Appendf(dst, "%se%d", unscaled, -integerOf(v[:4])), ""
	case kind == schema.Bool:
		if len(v) != 1 || (v[0] > 1 && v[0] != 0xff) {
			return nil, "a boolean" + orText
		}
		return strconv.AppendBool(dst, v[0] != 0), ""
	case len(v) != width && !isNarrowerNumber(v, t, width):
		return nil, fmt.Sprintf("a number of %d bytes", width) + orText
	case t.Integral():
		return strconv.AppendInt(dst, integerOf(v), 10), ""
	}
	return decode.AppendFloat(dst, floatOf(v), 8*len(v)), ""
}

// isNarrowerNumber reports whether a value may date from before its column was widened. A short text
// must not become a number.
func isNarrowerNumber(v []byte, t schema.Type, width int) bool {
	hasNumberLength := len(v) == 4 || (len(v) <= 2 && t.Integral())
	return len(v) < width && hasNumberLength && KindOf(v) != schema.String
}
