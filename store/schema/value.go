package schema

// Compares, parses and formats single values.

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"nyala/offsets/assert"
)

// Value is one value outside the hot path: a default, a predicate's constant, a cell to print.
// Integral types and bool (0, 1) use Int, floats Float, the rest Bytes (a UUID has 16 of them).
type Value struct {
	Null  bool    `json:"null,omitempty"`
	Int   int64   `json:"int,omitempty"`
	Float float64 `json:"float,omitempty"`
	Bytes []byte  `json:"bytes,omitempty"`
	// High extends a decimal, whose unscaled value is High * 2^64 + Int. Both are signed, so a number
	// has the same Value at every precision, and widening a column converts no default or predicate.
	High int64 `json:"high,omitempty"`
}

// Null is the absent value.
var Null = Value{Null: true}

// Compare orders two values of type t. Null sorts first, NaN sorts after every other float, and
// bytes sort lexicographically.
func Compare(t Type, a, b Value) int {
	switch {
	case a.Null || b.Null:
		return -cmp.Compare(boolInt(a.Null), boolInt(b.Null))
	case t.Kind == Decimal:
		return cmp.Or(cmp.Compare(a.High, b.High), cmp.Compare(a.Int, b.Int))
	case t.Integral():
		return cmp.Compare(a.Int, b.Int)
	case t.Kind == Float32 || t.Kind == Float64:
		if na, nb := math.IsNaN(a.Float), math.IsNaN(b.Float); na || nb {
			return cmp.Compare(boolInt(na), boolInt(nb))
		}
		return cmp.Compare(a.Float, b.Float)
	}
	return bytes.Compare(a.Bytes, b.Bytes)
}

func boolInt(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

var intBits = map[Kind]int{Int8: 8, Int16: 16, Int32: 32, Int64: 64}

// ParseValue reads text as a value of type t, as a default or a predicate writes it: numbers in
// decimal, a timestamp in RFC 3339 or as microseconds, a date as 2006-01-02, a UUID in hex with or
// without dashes, binary in base64. A nested value must be empty.
func ParseValue(t Type, text string) (Value, error) {
	v, err := parseValue(t, text)
	if err != nil {
		return Value{}, fmt.Errorf("schema: %q is not a valid %s: %w", text, t, err)
	}
	return v, nil
}

func parseValue(t Type, text string) (v Value, err error) {
	switch t.Kind {
	case Bool:
		b, err := strconv.ParseBool(text)
		return Value{Int: boolInt(b)}, err
	case Int8, Int16, Int32, Int64:
		v.Int, err = strconv.ParseInt(text, 10, intBits[t.Kind])
		return v, err
	case Float32:
		v.Float, err = strconv.ParseFloat(text, 32)
		return v, err
	case Float64:
		v.Float, err = strconv.ParseFloat(text, 64)
		return v, err
	case Decimal:
		return parseDecimal([]byte(text), t.Precision, t.Scale)
	case Date:
		d, err := time.Parse("2006-01-02", text)
		return Value{Int: d.Unix() / 86400}, err
	case Timestamp:
		return parseTimestamp(text)
	case UUID:
		b, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
		if err == nil && len(b) != 16 {
			err = fmt.Errorf("got %d bytes, want 16", len(b))
		}
		return Value{Bytes: b}, err
	case Binary:
		b, err := base64.StdEncoding.DecodeString(text)
		return Value{Bytes: b}, err
	case List, Map, Struct:
		if text != t.brackets() {
			err = fmt.Errorf("want %s", t.brackets())
		}
		return v, err
	case JSON:
		if !json.Valid([]byte(text)) {
			err = fmt.Errorf("not valid JSON")
		}
	case String:
	}

	// Only strings and JSON get here. json.Valid accepts invalid UTF-8, so both need this check.
	if !utf8.ValidString(text) {
		err = fmt.Errorf("not valid UTF-8")
	}
	return Value{Bytes: []byte(text)}, err
}

func parseTimestamp(text string) (Value, error) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return Value{Int: n}, nil
	}
	if at, ok := ParseTime(text, ZoneOptional); ok {
		return Value{Int: at.UnixMicro()}, nil
	}
	return Value{}, fmt.Errorf("want RFC 3339, a date, or microseconds since 1970")
}

// AppendText appends v in a human-readable form that ParseValue accepts. A nested value must be
// empty: Column.AppendText formats any.
func AppendText(dst []byte, t Type, v Value) []byte {
	if v.Null {
		return append(dst, "NULL"...)
	}
	switch t.Kind {
	case Bool:
		return strconv.AppendBool(dst, v.Int != 0)
	case Int8, Int16, Int32, Int64:
		return strconv.AppendInt(dst, v.Int, 10)
	case Float32:
		return strconv.AppendFloat(dst, v.Float, 'g', -1, 32)
	case Float64:
		return strconv.AppendFloat(dst, v.Float, 'g', -1, 64)
	case Decimal:
		return appendDecimal(dst, v, int(t.Scale))
	case Date:
		return time.Unix(v.Int*86400, 0).UTC().AppendFormat(dst, "2006-01-02")
	case Timestamp:
		return time.UnixMicro(v.Int).UTC().AppendFormat(dst, "2006-01-02T15:04:05.999999Z")
	case UUID:
		return AppendUUID(dst, v.Bytes)
	case Binary:
		return base64.StdEncoding.AppendEncode(dst, v.Bytes)
	case List, Map, Struct:
		assert.That(len(v.Bytes) == 0, "schema: formatting a nested value needs its column")
		return append(dst, t.brackets()...)
	case String, JSON:
	}
	return append(dst, v.Bytes...)
}

// AppendUUID appends the 16 bytes of u as hexadecimal digits with the standard dashes.
func AppendUUID(dst, u []byte) []byte {
	dst = hex.AppendEncode(dst, u[:4])
	for i := 4; i < 10; i += 2 {
		dst = hex.AppendEncode(append(dst, '-'), u[i:i+2])
	}
	return hex.AppendEncode(append(dst, '-'), u[10:])
}
