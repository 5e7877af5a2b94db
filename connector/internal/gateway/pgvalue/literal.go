package pgvalue

// Parameters, which become literals.

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgtype"

	"nyala/connector/internal/gateway/dialect"
)

// parameterTypes has DuckDB's name for the type of a parameter. Text has none, because DuckDB converts a bare string
// to the type that its context needs.
var parameterTypes = map[uint32]string{
	0: "", pgtype.UnknownOID: "", pgtype.TextOID: "", pgtype.VarcharOID: "", pgtype.BPCharOID: "", pgtype.NameOID: "", pgtype.QCharOID: "",
	pgtype.BoolOID: "BOOLEAN", pgtype.ByteaOID: "BLOB", pgtype.UUIDOID: "UUID", pgtype.JSONOID: "JSON", pgtype.JSONBOID: "JSON",
	pgtype.Int2OID: "SMALLINT", pgtype.Int4OID: "INTEGER", pgtype.Int8OID: "BIGINT", pgtype.OIDOID: "BIGINT",
	pgtype.Float4OID: "FLOAT", pgtype.Float8OID: "DOUBLE", pgtype.NumericOID: "DECIMAL",
	pgtype.DateOID: "DATE", pgtype.TimeOID: "TIME", pgtype.IntervalOID: "INTERVAL",
	pgtype.TimestampOID: "TIMESTAMP", pgtype.TimestamptzOID: "TIMESTAMPTZ",
}

// typeAliases has the names in SQL that differ from those in PostgreSQL's catalog.
var typeAliases = map[string]string{
	"boolean": "bool", "smallint": "int2", "int": "int4", "integer": "int4", "bigint": "int8", "real": "float4", "float": "float8",
	"double": "float8", "double precision": "float8", "decimal": "numeric", "blob": "bytea", "character varying": "varchar",
	"timestamp with time zone": "timestamptz", "timestamp without time zone": "timestamp", "char": "bpchar",
}

// OIDOf returns the type with a name in SQL, or its array. It returns 0 if a parameter cannot have that type.
func OIDOf(name string, isArray bool) uint32 {
	types := pgtype.NewMap()
	t, ok := types.TypeForName(cmp.Or(typeAliases[name], name))
	if ok {
		_, ok = parameterTypes[t.OID]
	}
	if ok && isArray {
		t, ok = types.TypeForName("_" + t.Name)
	}
	if !ok {
		return 0
	}
	return t.OID
}

// hexBytes matches PostgreSQL's text for bytes. DuckDB would take all but the first byte for characters.
var hexBytes = regexp.MustCompile(`^\\x(?:[0-9a-f]{2})*$`)

// Literal returns an expression for a parameter: NULL, a string, or something in parentheses. Null is nil, and the
// OID is 0 if the client has named no type.
func (c *Codec) Literal(oid uint32, format int16, value []byte) (string, error) {
	if element, ok := c.elementOf(oid); ok {
		return c.listLiteral(element, format, value)
	}
	name, ok := parameterTypes[oid]
	if !ok {
		return "", fmt.Errorf("the type with OID %d is not supported: send the value as text", oid)
	}
	if value == nil {
		return cast("NULL", name), nil
	}
	if oid == 0 && (format == pgtype.BinaryFormatCode || hexBytes.Match(value)) {
		return "", errors.New("it may be bytes or text: name its type, as in $1::bytea or $1::text")
	}
	if oid == pgtype.ByteaOID {
		var bytes []byte
		err := c.types.Scan(oid, format, value, &bytes)
		return fmt.Sprintf("(unhex('%x'))", bytes), err
	}
	text, err := c.parameterText(oid, format, value)
	if err != nil {
		return "", err
	}
	if oid == pgtype.NumericOID {
		return decimalLiteral(strings.TrimSpace(text))
	}
	return cast(stringLiteral(text), name), nil
}

func cast(literal, typeName string) string {
	if typeName == "" {
		return literal
	}
	return "(" + literal + "::" + typeName + ")"
}

func stringLiteral(text string) string {
	if strings.Contains(text, "\x00") { // DuckDB's parser would stop there
		return fmt.Sprintf("(decode(unhex('%x')))", text)
	}
	return dialect.Quote(text)
}

// parameterText returns a value as DuckDB parses it.
func (c *Codec) parameterText(oid uint32, format int16, value []byte) (_ string, err error) {
	isBinary := format == pgtype.BinaryFormatCode && parameterTypes[oid] != "" && oid != pgtype.JSONOID
	switch {
	case isBinary && oid == pgtype.JSONBOID:
		value = value[min(1, len(value)):] // the version
	case isBinary && oid == pgtype.NumericOID && isHugeNumeric(value):
		return "", errTooManyDigits
	case isBinary:
		value, err = c.convert(oid, format, pgtype.TextFormatCode, value)
	}
	if err == nil && !utf8.Valid(value) {
		err = errors.New("it is not valid UTF-8")
	}
	isTime := oid == pgtype.DateOID || oid == pgtype.TimestampOID || oid == pgtype.TimestamptzOID
	if text, isBC := strings.CutSuffix(string(value), " BC"); isTime && isBC {
		return strings.TrimSpace(strings.Replace(text+" ", " ", " (BC) ", 1)), err
	}
	return string(value), err
}

const digitsMax = 38

var (
	errTooManyDigits = fmt.Errorf("a numeric can have at most %d digits", digitsMax)
	decimalPattern   = regexp.MustCompile(`^[-+]?0*(\d*)\.?(\d*)(?:[eE]([-+]?\d{1,4}))?$`)
)

// isHugeNumeric checks the binary format's count of digits, weight and scale. Ten bytes can stand for 100,000 digits.
func isHugeNumeric(value []byte) bool {
	if len(value) < 8 {
		return false
	}
	for _, at := range []int{0, 2, 6} {
		if n := int16(binary.BigEndian.Uint16(value[at:])); n > digitsMax || n < -digitsMax {
			return true
		}
	}
	return false
}

// decimalLiteral chooses the type that holds a number exactly. DuckDB's bare DECIMAL would round it to three places.
func decimalLiteral(number string) (string, error) {
	m := decimalPattern.FindStringSubmatch(number)
	if m == nil {
		return "", fmt.Errorf("got %.40q, want a finite number", number)
	}
	exponent, _ := strconv.Atoi(m[3]) // 0 if there is none
	scale := max(0, len(m[2])-exponent)
	precision := max(1, max(0, len(m[1])+exponent)+scale)
	if precision > digitsMax {
		return "", errTooManyDigits
	}
	exact, ok := new(big.Rat).SetString(number) // DuckDB checks the precision before it applies an exponent
	if !ok {
		return "", fmt.Errorf("got %.40q, want a number", number)
	}
	return fmt.Sprintf("('%s'::DECIMAL(%d,%d))", exact.FloatString(scale), precision, scale), nil
}

// elementOf returns the type of an array's elements.
func (c *Codec) elementOf(oid uint32) (element uint32, isArray bool) {
	if t, ok := c.types.TypeForOID(oid); ok {
		if array, ok := t.Codec.(*pgtype.ArrayCodec); ok {
			return array.ElementType.OID, true
		}
	}
	return 0, false
}

func (c *Codec) listLiteral(element uint32, format int16, value []byte) (string, error) {
	if value == nil {
		return cast("NULL", cmp.Or(parameterTypes[element], "VARCHAR")+"[]"), nil
	}
	elements, err := c.elementLiterals(element, format, value)
	return "([" + elements + "])", err
}

// SetLiteral returns what follows IN for an array without a type.
func (c *Codec) SetLiteral(format int16, value []byte) (string, error) {
	if value == nil {
		return "(NULL)", nil
	}
	elements, err := c.elementLiterals(0, format, value)
	return "(" + cmp.Or(elements, "SELECT NULL WHERE false") + ")", err
}

// elementLiterals separates the elements of an array by commas.
func (c *Codec) elementLiterals(element uint32, format int16, value []byte) (string, error) {
	// The elements stay undecoded, so that each passes the checks of Literal. In the binary format, arrays differ only in them.
	var array pgtype.Array[*string]
	if err := c.types.Scan(pgtype.TextArrayOID, format, value, &array); err != nil {
		return "", err
	}
	if len(array.Dims) > 1 {
		return "", errors.New("an array can have only one dimension")
	}
	literals := make([]string, len(array.Elements))
	for i, e := range array.Elements {
		var bytes []byte
		if e != nil {
			bytes = []byte(*e)
		}
		var err error
		if literals[i], err = c.Literal(element, format, bytes); err != nil {
			return "", err
		}
	}
	return strings.Join(literals, ", "), nil
}
