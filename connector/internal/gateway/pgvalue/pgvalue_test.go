package pgvalue

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"nyala/connector/internal/gateway/dialect"
)

func TestValuesHavePostgreSQLsSpelling(t *testing.T) {
	c, zone := NewCodec(), time.FixedZone("", 5*3600+30*60)
	for _, v := range [][3]string{
		{"BOOLEAN", "false", "f"},
		{"BLOB", "", `\x`},
		{"DOUBLE", "10.0", "10"},
		{"FLOAT", "-inf", "-Infinity"},
		{"DECIMAL(3,3)", "-.500", "-0.500"},
		{"DATE", "-719163", "0001-12-31 BC"},
		{"DATE", "2932897", "10000-01-01"},
		{"DATE", "infinity", "infinity"},
		{"TIME", "23:59:59.5", "23:59:59.5"},
		{"TIMESTAMP", "-1", "1969-12-31 23:59:59.999999"},
		{"TIMESTAMP WITH TIME ZONE", "0", "1970-01-01 05:30:00+05:30"},
		{"TIMESTAMP WITH TIME ZONE", "-infinity", "-infinity"},
		{"INTERVAL", "-1 year -2 months 3 days -00:00:05", "-1 year -2 mons 3 days -00:00:05"},
		{"STRUCT(a DOUBLE[])", `{"NaN\"":[NaN,-Infinity]}`, `{"NaN\"":["NaN","-Infinity"]}`},
		{"VARCHAR[]", `["a,b",null,""]`, `{"a,b",NULL,""}`},
		{"BOOLEAN[]", `["true"]`, `{t}`},
		{"INTEGER[]", `[]`, `{}`},
	} {
		typ := TypeOf(v[0], true)
		if got, err := c.Encode(typ, pgtype.TextFormatCode, zone, []byte(v[1])); string(got) != v[2] {
			t.Errorf("%s %s: got %s, %v, want %s", v[0], v[1], got, err, v[2])
		}
		got, err := c.Encode(typ, pgtype.BinaryFormatCode, zone, []byte(v[1]))
		if got == nil || typ.Size() > 0 && len(got) != int(typ.Size()) {
			t.Errorf("%s %s in binary: got %x, %v", v[0], v[1], got, err)
		}
	}
}

var parameters = []struct {
	oid         uint32
	format      int16
	value, want string // want is "" for an error
}{
	{0, 0, `it's \`, `'it''s \'`},
	{pgtype.TextOID, 1, "a\x00", "(decode(unhex('6100')))"},
	{pgtype.TextOID, 0, "\xff", ""},
	{pgtype.Int4OID, 0, "1) or (1", "('1) or (1'::INTEGER)"},
	{pgtype.Int2OID, 1, "\xff\xff", "('-1'::SMALLINT)"},
	{pgtype.Int8OID, 1, "\x01", ""},
	{pgtype.ByteaOID, 0, `\x0027`, "(unhex('0027'))"},
	{pgtype.NumericOID, 0, "-0.00005", "('-0.00005'::DECIMAL(5,5))"},
	{pgtype.NumericOID, 0, "1.5E+3", "('1500'::DECIMAL(4,0))"},
	{pgtype.NumericOID, 0, "1e39", ""},
	{pgtype.NumericOID, 1, "\x00\x01\x7f\xff\x00\x00\x00\x00\x00\x01", ""},
	{pgtype.DateOID, 0, "0044-03-15 BC", "('0044-03-15 (BC)'::DATE)"},
	{pgtype.TextArrayOID, 0, `{"a,{'",NULL}`, `(['a,{''', NULL])`},
	{pgtype.Int4ArrayOID, 0, `{{1},{2}}`, ""},
	{pgtype.BoolArrayOID, 1, "\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x10\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x01\x01",
		"([('t'::BOOLEAN)])"},
	{pgtype.PointOID, 0, "(1,2)", ""},
}

func TestParametersBecomeLiterals(t *testing.T) {
	for _, p := range parameters {
		got, err := NewCodec().Literal(p.oid, p.format, []byte(p.value))
		if err != nil {
			got = ""
		}
		if got != p.want {
			t.Errorf("%d %q: got %s, %v, want %s", p.oid, p.value, got, err, p.want)
		}
	}
}

// No value of a parameter may become anything but the content of a string.
func FuzzLiteral(f *testing.F) {
	for _, p := range parameters {
		f.Add(p.oid, p.format == 1, []byte(p.value))
	}
	allowed := strings.Fields("( ) [ ] , :: NULL decode unhex VARCHAR")
	for oid, name := range parameterTypes {
		allowed = append(allowed, name)
		f.Add(oid, true, make([]byte, max(0, Type{OID: oid}.Size())))
	}
	c := NewCodec()
	f.Fuzz(func(t *testing.T, oid uint32, isBinary bool, value []byte) {
		literal, err := c.Literal(oid, map[bool]int16{true: 1}[isBinary], value)
		if err != nil {
			return
		}
		statements, err := dialect.Split(literal)
		if len(statements) != 1 || strings.Contains(literal, "\x00") || len(literal) > 200+20*len(value) {
			t.Fatalf("got %q, %v", literal, err)
		}
		for _, token := range statements[0] {
			if token.Kind != dialect.String && token.Kind != dialect.Number && !slices.Contains(allowed, token.Text) {
				t.Errorf("got %q in %q", token.Text, literal)
			}
		}
	})
}
