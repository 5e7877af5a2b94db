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
		{"FLOAT", "-999999.0", "-999999"},
		{"FLOAT", "16777216.0", "1.6777216e+07"},
		{"DOUBLE", "16777216.0", "16777216"},
		{"DOUBLE", "1000000000000000.0", "1e+15"},
		{"DECIMAL(3,3)", "-.500", "-0.500"},
		{"NUMERIC", "3.0", "3"},
		{"NUMERIC", "-1.5e-07", "-0.00000015"},
		{"NUMERIC", "nan", "NaN"},
		{"DATE", "-719163", "0001-12-31 BC"},
		{"DATE", "2932897", "10000-01-01"},
		{"DATE", "infinity", "infinity"},
		{"TIME", "23:59:59.5", "23:59:59.5"},
		{"TIMESTAMP", "-1", "1969-12-31 23:59:59.999999"},
		{"TIMESTAMP WITH TIME ZONE", "0", "1970-01-01 05:30:00+05:30"},
		{"TIMESTAMP WITH TIME ZONE", "-infinity", "-infinity"},
		{"INTERVAL", "-1 year -2 months 3 days -00:00:05", "-1 years -2 mons +3 days -00:00:05"},
		{"STRUCT(a DOUBLE[])", `{"NaN\"":[NaN,-Infinity]}`, `{"NaN\"":["NaN","-Infinity"]}`},
		{"VARCHAR[]", `["a,b",null,""]`, `{"a,b",NULL,""}`},
		{"oid", "4294967295", "4294967295"},
		{"oid[]", `["16"]`, "{16}"},
		{"char", "", ""},
		{"int2vector", "2 1", "2 1"},
		{"oidvector", "", ""},
		{"TIMESTAMP WITH TIME ZONE[]", `["0",null]`, `{"1970-01-01 05:30:00+05:30",NULL}`},
		{"NUMERIC[]", `["1.0"]`, `{1}`},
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
	{0, 0, `it's \`, `: it's \`},
	{pgtype.TextOID, 1, "a\x00", "VARCHAR: a\x00"},
	{pgtype.TextOID, 0, "\xff", ""},
	{pgtype.Int2OID, 1, "\xff\xff", "SMALLINT: -1"},
	{pgtype.Int8OID, 1, "\x01", ""},
	{pgtype.ByteaOID, 1, "\x00'", `BLOB: \x0027`},
	{pgtype.JSONBOID, 1, "\x01{}", "JSON: {}"},
	{pgtype.NumericOID, 1, "\x00\x01\x7f\xff\x00\x00\x00\x00\x00\x01", ""},
	{pgtype.DateOID, 1, "\x00\x00\x00\x01", "DATE: 2000-01-02"},
	{pgtype.TextArrayOID, 1, "\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x19\x00\x00\x00\x02\x00\x00\x00\x01\x00\x00\x00\x02\\\"" +
		"\xff\xff\xff\xff", `VARCHAR[]: {"\\\"",NULL}`},
	{pgtype.BoolArrayOID, 1, "\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x10\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x01\x01",
		`BOOLEAN[]: {"t"}`},
	{pgtype.PointOID, 0, "(1,2)", ""},
}

func TestParametersBecomeTextsWithTypes(t *testing.T) {
	for _, p := range parameters {
		got := ""
		argument, err := NewCodec().Argument(p.oid, p.format, []byte(p.value))
		if err == nil {
			got = string(argument.Type) + ": " + *argument.Text
		}
		if got != p.want {
			t.Errorf("%d %q: got %q, %v, want %q", p.oid, p.value, got, err, p.want)
		}
	}
}

func TestEachParameterIsDescribedWithATypeThatItCanHave(t *testing.T) {
	c := NewCodec()
	for typ, want := range map[dialect.Type]uint32{
		dialect.Unknown: pgtype.TextOID, "DECIMAL(12,2)": pgtype.NumericOID, dialect.Numeric: pgtype.NumericOID,
		"DATE[]": pgtype.DateArrayOID, "STRUCT(a INTEGER)": pgtype.JSONOID, "ENUM('a')[]": pgtype.TextArrayOID,
	} {
		got := c.ParameterOID(typ)
		if _, err := c.Argument(got, pgtype.TextFormatCode, nil); got != want || err != nil {
			t.Errorf("%s: got %d, %v, want %d", typ, got, err, want)
		}
	}
}

// No value of a parameter may become anything but the content of a string.
func FuzzArgument(f *testing.F) {
	for _, p := range parameters {
		f.Add(p.oid, p.format == 1, []byte(p.value))
	}
	allowed := strings.Fields("SELECT ( ) [ ] , CAST AS NULL decode encode unhex DECIMAL now current_date + -")
	for oid, name := range parameterTypes {
		allowed = append(allowed, strings.Fields(string(name))...)
		f.Add(oid, true, make([]byte, max(0, Type{OID: oid}.Size())))
		f.Add(oid, false, []byte("1) or ('1"))
	}

	c := NewCodec()
	statement, _ := dialect.Split("SELECT $1")
	f.Fuzz(func(t *testing.T, oid uint32, isBinary bool, value []byte) {
		argument, err := c.Argument(oid, map[bool]int16{true: 1}[isBinary], value)
		if err != nil {
			return
		}
		query, err := statement[0].Adapt(dialect.Options{Arguments: []dialect.Argument{argument}})
		if err != nil {
			return
		}

		statements, err := dialect.Split(query.SQL)
		if len(statements) != 1 || strings.Contains(query.SQL, "\x00") || len(query.SQL) > 1000+100*len(value) {
			t.Fatalf("got %q, %v", query.SQL, err)
		}
		tokens := statements[0]
		for _, token := range tokens[:len(tokens)-1] { // the last is the column's name
			if token.Kind != dialect.String && token.Kind != dialect.Number && !slices.Contains(allowed, token.Text) {
				t.Errorf("got %q in %q", token.Text, query.SQL)
			}
		}
	})
}
