//go:build external

package postgres

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/big"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"nyala/store/schema"
	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

// typedColumn has a column's values in JSON, by row. A last row has only nulls.
type typedColumn struct {
	name, definition string
	values           [4]string
	normalize        func(string) string // returns one spelling for those of all clients
}

var typedColumns = []typedColumn{
	{"flag", "bool", [4]string{`true`, `false`, `true`, `false`}, func(s string) string { return strings.ToLower(s[:1]) }},
	{"i8", "int8", [4]string{`-128`, `127`, `0`, `1`}, asNumber},
	{"i16", "int16", [4]string{`-32768`, `32767`, `0`, `1`}, asNumber},
	{"i32", "int32", [4]string{`-2147483648`, `2147483647`, `0`, `1`}, asNumber},
	{"i64", "int64", [4]string{`-9223372036854775808`, `9223372036854775807`, `0`, `9007199254740993`}, asNumber},
	{"f32", "float32", [4]string{`0.1`, `3.4028235e38`, `"-Infinity"`, `16777216`}, asFloat(32)},
	{"f64", "float64", [4]string{`0.30000000000000004`, `5e-324`, `"Infinity"`, `"NaN"`}, asFloat(64)},
	{"small", "'decimal(4,4)'", [4]string{`-0.0001`, `0.9999`, `0`, `0.5`}, asNumber},
	{"large", "'decimal(38,10)'", [4]string{`"9999999999999999999999999999.9999999999"`, `-0.0000000001`, `0`, `100000000`}, asNumber},
	{"words", "string", [4]string{`""`, `"NULL"`, `"o'hara \"\\\" \r\n.quit\n\t\u001b $1 ü 🦌"`, `"{\"exception_type\":\"x\"}"`}, strings.Clone},
	{"bytes", "binary", [4]string{`""`, `"AP9cJyIK"`, `"XHg0MQ=="`, `"AA=="`}, asBytes},
	{"day", "date", [4]string{`"0001-01-01"`, `"9999-12-31"`, `"1969-12-31"`, `"1582-10-04"`}, strings.Clone},
	{"instant", "timestamp", [4]string{`"1880-01-01T00:00:00Z"`, `"9999-12-30T23:59:59.999999Z"`, `"1969-12-31T23:59:59.999999Z"`,
		`"2026-10-25T01:30:00.1Z"`}, asInstant},
	{"key", "uuid", [4]string{`"00000000-0000-0000-0000-000000000000"`, `"ffffffff-ffff-ffff-ffff-ffffffffffff"`,
		`"80000000-0000-4000-8000-000000000001"`, `"123e4567-e89b-12d3-a456-426614174000"`}, strings.Clone},
	{"props", "json", [4]string{`{"a":[1,null,"x"]}`, `[]`, `12345678901234567890`, `{"":"\n"}`}, asJSON},
	{"scores", "list<float64>", [4]string{`[]`, `[1.5,null]`, `["NaN","-Infinity"]`, `[0.1]`}, asJSON},
	{"labels", "'map<string,string>'", [4]string{`{}`, `{"a":null}`, `{"NaN":"\"Infinity"}`, `{"a":"1","b":"2"}`}, asJSON},
	{"geo", "struct, fields: [{name: zip, type: int32}, {name: tags, type: list<string>}]",
		[4]string{`{"zip":1,"tags":["a"]}`, `{"zip":null,"tags":null}`, `{"zip":0,"tags":[]}`, `{"zip":-1,"tags":[null]}`}, asJSON},
}

func asNumber(text string) string {
	number, _ := new(big.Rat).SetString(text)
	return number.String()
}

func asFloat(bits int) func(string) string {
	return func(text string) string { return fmt.Sprint(rig.Must(strconv.ParseFloat(text, bits))) }
}

func asBytes(text string) string {
	if strings.HasPrefix(text, `\x`) {
		return text
	}
	return fmt.Sprintf(`\x%x`, rig.Must(base64.StdEncoding.DecodeString(text)))
}

func asInstant(text string) string {
	for _, offset := range []string{"Z07", "Z07:00", "Z07:00:00"} {
		if t, err := time.Parse("2006-01-02T15:04:05"+offset, strings.Replace(text, " ", "T", 1)); err == nil {
			return t.UTC().String()
		}
	}
	panic("not a time: " + text)
}

func asJSON(text string) string {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var value any
	if err := decoder.Decode(&value); err != nil {
		panic("not JSON: " + text)
	}
	return string(rig.Must(json.Marshal(value)))
}

// typedRows has the text of each value, with the id first. A null is nullValue.
type typedRows [][]string

const nullValue = "(null)"

func startWithEverything(t *testing.T) *gateway {
	tables := "tables:\n  - name: everything\n    primary_key: [id]\n    columns:\n      - {name: id, type: int64}\n"
	for _, c := range typedColumns {
		tables += fmt.Sprintf("      - {name: %s, nullable: true, type: %s}\n", c.name, c.definition)
	}
	for kind := schema.Kind(1); kind <= schema.Struct; kind++ {
		if !strings.Contains(strings.ReplaceAll(tables, "'", ""), "type: "+kind.String()) {
			t.Errorf("no column has the type %s", kind)
		}
	}
	records := `{"id":4}` + "\n"
	for id := range 4 {
		records += fmt.Sprintf(`{"id":%d`, id)
		for _, c := range typedColumns {
			records += fmt.Sprintf(",%q:%s", c.name, c.values[id])
		}
		records += "}\n"
	}
	g := startGateway(t, startSecured(t, rig.Options{Definition: tables}))
	g.load("everything", "everything.ndjson", records)
	return g
}

func TestClientsAgreeWithScan(t *testing.T) {
	g := startWithEverything(t)
	python, err := foreign.Python("requirements.txt")
	rig.Check(t, err)
	url := g.url() + "&options=-cTimeZone%3DEurope/Berlin" // its offset in 1880 has seconds
	jdbc := fmt.Sprintf("jdbc:postgresql://%s/nyala?user=ana&password=%s&sslmode=verify-full&sslrootcert=%s",
		g.address, g.cluster.Token, g.cluster.CAFile)
	for _, state := range []string{"in memory", "flushed"} {
		want := scanEverything(t, g.cluster)
		for name, read := range map[string]func(*testing.T) typedRows{
			"psql": func(t *testing.T) typedRows { return readWithPsql(t, url) },
			"psycopg text": func(t *testing.T) typedRows {
				return unhex(output(t, exec.Command(python, "read_types.py", url, "text")))
			},
			"psycopg binary": func(t *testing.T) typedRows {
				return unhex(output(t, exec.Command(python, "read_types.py", url, "binary")))
			},
			"pgx text":    func(t *testing.T) typedRows { return readWithPgx(t, url, pgx.QueryExecModeExec) },
			"pgx binary":  func(t *testing.T) typedRows { return readWithPgx(t, url, pgx.QueryExecModeCacheStatement) },
			"JDBC text":   func(t *testing.T) typedRows { return unhex(java(t, "ReadTypes.java", jdbc)) },
			"JDBC binary": func(t *testing.T) typedRows { return unhex(java(t, "ReadTypes.java", jdbc+"&prepareThreshold=-1")) },
		} {
			t.Run(name+" "+state, func(t *testing.T) { read(t).compare(t, want) })
		}
		g.cluster.Nyala(t, "tablet", "flush", "everything")
	}
}

func (rows typedRows) compare(t *testing.T, want typedRows) {
	if len(rows) != len(want) {
		t.Fatalf("got %d rows, want %d", len(rows), len(want))
	}
	for id, row := range rows {
		for i, c := range typedColumns {
			got, want := row[1+i], want[id][1+i]
			if got != nullValue && want != nullValue {
				got, want = c.normalize(got), c.normalize(want)
			}
			if got != want {
				t.Errorf("row %d, column %s: got %q, want %q", id, c.name, got, want)
			}
		}
	}
}

func scanEverything(t *testing.T, c *rig.Cluster) typedRows {
	rows := make(typedRows, 5)
	for line := range strings.Lines(c.Nyala(t, "scan", "everything", "--format", "ndjson")) {
		var record map[string]json.RawMessage
		rig.Check(t, json.Unmarshal([]byte(line), &record))
		row := []string{string(record["id"])}
		for _, c := range typedColumns {
			text := nullValue // JSON's null leaves it
			if json.Unmarshal(record[c.name], &text) != nil {
				text = string(record[c.name])
			}
			row = append(row, text)
		}
		rows[rig.Must(strconv.Atoi(row[0]))] = row
	}
	return rows
}

// unhex parses a line for each row, in which each value is null or its text in hexadecimal.
func unhex(lines string) (rows typedRows) {
	for _, line := range strings.Fields(lines) {
		row := strings.Split(line, ",")
		for i, value := range row {
			row[i] = nullValue
			if value != "null" {
				row[i] = string(rig.Must(hex.DecodeString(value)))
			}
		}
		rows = append(rows, row)
	}
	return rows
}

func readWithPsql(t *testing.T, url string) (rows typedRows) {
	out, err := psql(url, "-At0", "--pset", "null="+nullValue, "-c", "select * from everything order by id")
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for line := range strings.SplitSeq(strings.TrimSuffix(out, "\x00"), "\x00") {
		rows = append(rows, strings.Split(line, "|"))
	}
	return rows
}

func readWithPgx(t *testing.T, url string, mode pgx.QueryExecMode) (rows typedRows) {
	c := connect(t, url)
	result := rig.Must(c.Query(t.Context(), "select * from everything order by id", mode))
	all, err := pgx.CollectRows(result, pgx.CollectableRow.Values)
	rig.Check(t, err)
	for _, values := range all {
		row := []string{fmt.Sprint(values[0])}
		for i, column := range typedColumns {
			text, parameter := pgxText(column, values[1+i])
			row = append(row, text)
			if parameter == nil {
				continue
			}
			sql := "select 1 from everything where " + column.name + " = $1 and id = any($2)"
			if column.definition == "binary" {
				sql = strings.Replace(sql, "$1", "$1::bytea", 1)
			}
			if err := c.QueryRow(t.Context(), sql, mode, parameter, []int64{values[0].(int64)}).Scan(new(int)); err != nil {
				t.Errorf("%s with %q: %v", sql, text, err)
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// pgxText also returns the value as a parameter, or nil if it cannot be compared.
func pgxText(c typedColumn, value any) (text string, parameter any) {
	switch v := value.(type) {
	case nil:
		return nullValue, nil
	case []any, map[string]any:
		return string(rig.Must(json.Marshal(v))), nil
	case []byte:
		return fmt.Sprintf(`\x%x`, v), v
	case [16]byte:
		id := pgtype.UUID{Bytes: v, Valid: true}
		return id.String(), id
	case pgtype.Numeric:
		return fmt.Sprint(rig.Must(v.Value())), v
	case time.Time:
		if c.definition == "date" {
			return v.Format(time.DateOnly), v
		}
		return v.UTC().Format(time.RFC3339Nano), v
	}
	return fmt.Sprint(value), value
}
