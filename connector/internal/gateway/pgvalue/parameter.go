package pgvalue

// The types and values of parameters.

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgtype"

	"nyala/connector/internal/gateway/dialect"
)

// parameterTypes has the types that a parameter, or its elements, can have.
var parameterTypes = map[uint32]dialect.Type{
	0: dialect.Unknown, pgtype.UnknownOID: dialect.Unknown,
	pgtype.TextOID: dialect.Text, pgtype.VarcharOID: dialect.Text, pgtype.BPCharOID: dialect.Text, pgtype.NameOID: dialect.Text,
	pgtype.QCharOID: dialect.Text, pgtype.BoolOID: dialect.Boolean, pgtype.ByteaOID: dialect.Bytes, pgtype.UUIDOID: dialect.UUID,
	pgtype.JSONOID: dialect.JSON, pgtype.JSONBOID: dialect.JSON,
	pgtype.Int2OID: dialect.Smallint, pgtype.Int4OID: dialect.Integer, pgtype.Int8OID: dialect.Bigint, pgtype.OIDOID: dialect.Bigint,
	pgtype.Float4OID: dialect.Real, pgtype.Float8OID: dialect.Double, pgtype.NumericOID: dialect.Numeric,
	pgtype.DateOID: dialect.Date, pgtype.TimeOID: dialect.Time, pgtype.IntervalOID: dialect.Interval,
	pgtype.TimestampOID: dialect.Timestamp, pgtype.TimestamptzOID: dialect.Timestamptz,
}

// ParameterOID returns the type with which a parameter is described. It is text if nothing else fits, and
// never 0, for which drivers guess or crash.
func (c *Codec) ParameterOID(t dialect.Type) uint32 {
	element := t.Element()
	oid := TypeOf(string(cmp.Or(element, t)), false).OID
	if element == dialect.Unknown {
		return oid
	}

	scalar, _ := c.types.TypeForOID(oid) // TypeOf returns only types that pgtype knows, with their arrays
	array, _ := c.types.TypeForName("_" + scalar.Name)
	return array.OID
}

// Argument converts the value of a parameter. Null is nil, and the OID is 0 if the parameter has no type.
func (c *Codec) Argument(oid uint32, format int16, value []byte) (dialect.Argument, error) {
	element, isArray := c.elementOf(oid)
	t, ok := parameterTypes[element]
	if !ok {
		return dialect.Argument{}, fmt.Errorf("the type with OID %d is not supported: send the value as text", oid)
	}
	if isArray {
		t += "[]"
	}
	if value == nil {
		return dialect.Argument{Type: t}, nil
	}

	var err error
	switch {
	case format == pgtype.BinaryFormatCode && isArray:
		value, err = c.binaryArrayText(element, value)
	case format == pgtype.BinaryFormatCode:
		value, err = c.binaryText(oid, value)
	}
	if err == nil && !utf8.Valid(value) {
		err = errors.New("it is not valid UTF-8")
	}
	text := string(value)
	return dialect.Argument{Type: t, Text: &text}, err
}

// elementOf returns the type of an array's elements, and any other type itself.
func (c *Codec) elementOf(oid uint32) (element uint32, isArray bool) {
	if t, ok := c.types.TypeForOID(oid); ok {
		if array, ok := t.Codec.(*pgtype.ArrayCodec); ok {
			return array.ElementType.OID, true
		}
	}
	return oid, false
}

// binaryText converts a value that is not an array to the text format.
func (c *Codec) binaryText(oid uint32, value []byte) ([]byte, error) {
	switch t := parameterTypes[oid]; {
	case oid == pgtype.JSONBOID:
		return value[min(1, len(value)):], nil // without the version
	case t == dialect.Text || t == dialect.JSON || t == dialect.Unknown:
		return value, nil
	case t == dialect.Bytes:
		return hex.AppendEncode([]byte(`\x`), value), nil
	case t == dialect.Numeric && isHugeNumeric(value):
		return nil, fmt.Errorf("a numeric can have at most %d digits", 4*digitGroupsMax)
	}
	return c.convert(oid, pgtype.BinaryFormatCode, pgtype.TextFormatCode, value)
}

// digitGroupsMax is enough for any float. Each group has four digits.
const digitGroupsMax = 100

// isHugeNumeric checks the binary format's count of digits, weight and scale. Ten bytes can stand for 100,000 digits.
func isHugeNumeric(value []byte) bool {
	if len(value) < 8 {
		return false
	}
	for _, at := range []int{0, 2, 6} {
		if n := int16(binary.BigEndian.Uint16(value[at:])); n > digitGroupsMax || n < -digitGroupsMax {
			return true
		}
	}
	return false
}

var elementEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func (c *Codec) binaryArrayText(element uint32, value []byte) ([]byte, error) {
	// The elements stay undecoded, so that each passes the checks of binaryText. In the binary format, arrays differ only in them.
	var array pgtype.Array[*string]
	if err := c.types.Scan(pgtype.TextArrayOID, pgtype.BinaryFormatCode, value, &array); err != nil {
		return nil, err
	}
	if len(array.Dims) > 1 {
		return nil, errors.New("an array can have only one dimension")
	}

	texts := make([]string, len(array.Elements))
	for i, e := range array.Elements {
		if e == nil {
			texts[i] = "NULL"
			continue
		}
		text, err := c.binaryText(element, []byte(*e))
		if err != nil {
			return nil, err
		}
		texts[i] = `"` + elementEscapes.Replace(string(text)) + `"`
	}
	return []byte("{" + strings.Join(texts, ",") + "}"), nil
}
