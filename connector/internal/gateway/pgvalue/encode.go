package pgvalue

// The values of a result.

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// Codec converts the values of one connection. It is not safe for concurrent use.
type Codec struct {
	types   *pgtype.Map
	encoded []byte // the results of Encode since Reset, which saves an allocation for each
}

// NewCodec returns a Codec.
func NewCodec() *Codec { return &Codec{types: pgtype.NewMap()} }

// Reset lets Encode overwrite its earlier results.
func (c *Codec) Reset() { c.encoded = c.encoded[:0] }

// keep takes c.encoded with one more value, and returns that value.
func (c *Codec) keep(encoded []byte) []byte {
	start := len(c.encoded)
	c.encoded = encoded
	return encoded[start:len(encoded):len(encoded)]
}

// Encode converts a result of Type.Expression to the text or the binary format. Null is nil. The result may share
// memory with value, and is valid until Reset.
func (c *Codec) Encode(t Type, format int16, zone *time.Location, value []byte) ([]byte, error) {
	if value == nil {
		return nil, nil
	}
	if t.element != 0 {
		return c.encodeArray(t, format, zone, value)
	}
	if t.isFloat {
		value = floatAsNumeric(value)
	}

	switch t.OID {
	case pgtype.TextOID:
		return value, nil
	case pgtype.QCharOID:
		if len(value) == 0 && format == pgtype.BinaryFormatCode {
			return []byte{0}, nil
		}
		return value[:min(1, len(value))], nil
	case int2VectorOID, oidVectorOID:
		return c.encodeVector(t.OID, format, value)
	case pgtype.JSONOID:
		return quoteNonFinite(value), nil
	case pgtype.DateOID, pgtype.TimestampOID, pgtype.TimestamptzOID:
		return c.encodeTime(t.OID, format, zone, value)
	}
	if format == pgtype.BinaryFormatCode {
		if encoded, ok := appendBinary(c.encoded, t.OID, value); ok {
			return c.keep(encoded), nil
		}
	}
	value, err := c.textOf(t.OID, value)
	if err != nil || format == pgtype.TextFormatCode {
		return value, err
	}
	return c.convert(t.OID, pgtype.TextFormatCode, format, value)
}

// convert changes the format of a value of a type that pgtype knows.
func (c *Codec) convert(oid uint32, from, to int16, value []byte) ([]byte, error) {
	var decoded any
	if err := c.types.Scan(oid, from, value, &decoded); err != nil {
		return nil, err
	}
	return c.types.Encode(oid, to, decoded, []byte{})
}

var nonFinite = map[string]string{"inf": "Infinity", "-inf": "-Infinity", "nan": "NaN", "-nan": "NaN"}

// floatAsNumeric changes DuckDB's text for a float to that of a numeric, which has no exponent.
func floatAsNumeric(value []byte) []byte {
	if name, ok := nonFinite[string(value)]; ok {
		return []byte(name)
	}
	if string(value) == "-0.0" {
		return []byte("0")
	}
	if bytes.IndexByte(value, 'e') < 0 {
		return bytes.TrimSuffix(value, []byte(".0"))
	}
	number, _ := strconv.ParseFloat(string(value), 64) // DuckDB has printed it
	return strconv.AppendFloat(nil, number, 'f', -1, 64)
}

// textOf changes DuckDB's spelling of a value to PostgreSQL's.
func (c *Codec) textOf(oid uint32, value []byte) ([]byte, error) {
	switch oid {
	case pgtype.BoolOID:
		return value[:min(1, len(value))], nil
	case pgtype.ByteaOID:
		return append([]byte(`\x`), value...), nil
	case pgtype.Float4OID, pgtype.Float8OID:
		if name, ok := nonFinite[string(value)]; ok {
			return []byte(name), nil
		}
		return floatText(oid, value), nil
	case pgtype.NumericOID:
		if bytes.HasPrefix(bytes.TrimPrefix(value, []byte("-")), []byte(".")) {
			return bytes.Replace(value, []byte("."), []byte("0."), 1), nil
		}
	case pgtype.IntervalOID:
		return intervalText(value), nil
	}
	return value, nil
}

// floatText gives a number an exponent if it has more digits before its point than its type always keeps.
func floatText(oid uint32, value []byte) []byte {
	digitsMax, bits := 15, 64
	if oid == pgtype.Float4OID {
		digitsMax, bits = 6, 32
	}
	if bytes.IndexByte(bytes.TrimPrefix(value, []byte("-")), '.') > digitsMax {
		if number, err := strconv.ParseFloat(string(value), bits); err == nil {
			return strconv.AppendFloat(nil, number, 'e', -1, bits)
		}
	}
	return bytes.TrimSuffix(value, []byte(".0"))
}

var (
	minusOnePattern      = regexp.MustCompile(`-1 (year|mon|day)\b`)
	afterNegativePattern = regexp.MustCompile(`-\d+ [a-z]+ \b`)
)

// intervalText follows PostgreSQL, which has a plural for -1, and a plus sign after a negative part.
func intervalText(value []byte) []byte {
	value = bytes.Replace(value, []byte("month"), []byte("mon"), 1)
	if bytes.IndexByte(value, '-') < 0 {
		return value
	}
	return afterNegativePattern.ReplaceAll(minusOnePattern.ReplaceAll(value, []byte("${0}s")), []byte("${0}+"))
}

// encodeArray converts a JSON array that has the text of each element.
func (c *Codec) encodeArray(t Type, format int16, zone *time.Location, value []byte) ([]byte, error) {
	var elements []*string
	if err := json.Unmarshal(value, &elements); err != nil {
		return nil, err
	}
	for _, element := range elements {
		if element == nil {
			continue
		}
		encoded, err := c.Encode(t.elementType(), format, zone, []byte(*element))
		if err != nil {
			return nil, err
		}
		*element = string(encoded)
	}

	// Arrays differ only in their elements, and in the binary format also in the type at the end of their header.
	array, err := c.types.Encode(pgtype.TextArrayOID, format, elements, nil)
	if err == nil && format == pgtype.BinaryFormatCode && t.OID != pgtype.TextArrayOID {
		binary.BigEndian.PutUint32(array[8:], t.element)
	}
	return array, err
}

// encodeVector converts numbers with spaces between them. In the binary format, a vector is an array that starts at 0.
func (c *Codec) encodeVector(oid uint32, format int16, value []byte) ([]byte, error) {
	if format == pgtype.TextFormatCode {
		return value, nil
	}
	arrayOID := uint32(pgtype.Int2ArrayOID)
	if oid == oidVectorOID {
		arrayOID = pgtype.OIDArrayOID
	}

	vector := pgtype.Array[int64]{Elements: []int64{}, Valid: true}
	for field := range bytes.FieldsSeq(value) {
		n, ok := parseInteger(field)
		if !ok {
			return nil, fmt.Errorf("got %.50q, want a vector", value)
		}
		vector.Elements = append(vector.Elements, n)
	}
	vector.Dims = []pgtype.ArrayDimension{{Length: int32(len(vector.Elements))}}
	return c.types.Encode(arrayOID, format, vector, nil)
}

// encodeTime converts days or microseconds since 1970, or an infinity.
func (c *Codec) encodeTime(oid uint32, format int16, zone *time.Location, value []byte) ([]byte, error) {
	count, ok := parseInteger(value)
	if !ok {
		infinity, ok := infinities[string(value)]
		if !ok {
			return nil, fmt.Errorf("got %.50q, want a time", value)
		}
		return c.types.Encode(oid, format, infiniteTime(oid, infinity), nil)
	}
	if format == pgtype.BinaryFormatCode {
		encoded, err := appendBinaryTime(c.encoded, oid, count)
		return c.keep(encoded), err
	}

	t := time.UnixMicro(count).UTC()
	switch oid {
	case pgtype.DateOID:
		t = time.Unix(count*24*60*60, 0).UTC()
	case pgtype.TimestamptzOID:
		t = t.In(zone)
	}
	return c.keep(appendTime(c.encoded, oid, t)), nil
}

var infinities = map[string]pgtype.InfinityModifier{"infinity": pgtype.Infinity, "-infinity": pgtype.NegativeInfinity}

func infiniteTime(oid uint32, infinity pgtype.InfinityModifier) any {
	switch oid {
	case pgtype.DateOID:
		return pgtype.Date{InfinityModifier: infinity, Valid: true}
	case pgtype.TimestampOID:
		return pgtype.Timestamp{InfinityModifier: infinity, Valid: true}
	}
	return pgtype.Timestamptz{InfinityModifier: infinity, Valid: true}
}

// appendTime formats a time as PostgreSQL's ISO style does. pgtype would always write UTC.
func appendTime(text []byte, oid uint32, t time.Time) []byte {
	// Package time formats RFC 3339 several times as fast as any other layout, and a chart has thousands of times.
	if oid == pgtype.TimestamptzOID && t.Location() == time.UTC && t.Year() >= 1 && t.Year() <= 9999 {
		start := len(text)
		text = t.AppendFormat(text, time.RFC3339Nano)
		text[start+len(time.DateOnly)] = ' '
		return append(text[:len(text)-len("Z")], "+00"...)
	}

	year, era := t.Year(), ""
	if year <= 0 {
		year, era = 1-year, " BC"
	}
	for least := 1000; year < least; least /= 10 {
		text = append(text, '0')
	}
	text = t.AppendFormat(strconv.AppendInt(text, int64(year), 10), "-01-02")
	if oid != pgtype.DateOID {
		text = t.AppendFormat(text, " 15:04:05.999999")
	}
	if oid == pgtype.TimestamptzOID {
		text = t.AppendFormat(text, "-07:00:00")
		text = bytes.TrimSuffix(bytes.TrimSuffix(text, []byte(":00")), []byte(":00"))
	}
	return append(text, era...)
}

// quoteNonFinite turns NaN and the infinities into strings, as PostgreSQL does. DuckDB writes them bare, which is not JSON.
func quoteNonFinite(value []byte) []byte {
	if !bytes.Contains(value, []byte("NaN")) && !bytes.Contains(value, []byte("Infinity")) {
		return value
	}
	var out []byte
	for inString := false; len(value) > 0; {
		length := 1
		if name := nonFiniteAt(value); name != "" && !inString {
			out, value = strconv.AppendQuote(out, name), value[len(name):]
			continue
		}
		switch value[0] {
		case '"':
			inString = !inString
		case '\\':
			length = min(2, len(value))
		}
		out, value = append(out, value[:length]...), value[length:]
	}
	return out
}

func nonFiniteAt(text []byte) string {
	for _, name := range []string{"NaN", "Infinity", "-Infinity"} {
		if bytes.HasPrefix(text, []byte(name)) {
			return name
		}
	}
	return ""
}
