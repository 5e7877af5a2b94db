package hbase

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// keyReader returns a function that decodes a row key into the key columns a, b and so on. The parts
// are JSON without the quotes around names.
func keyReader(t testing.TB, types, parts string) (func(key []byte) (string, error), error) {
	o := decode.Options{Format: decode.FormatHBase, Rows: decode.WholeValue, Changes: true, Schema: &schema.Schema{}}
	parts = regexp.MustCompile(`(\w+): `).ReplaceAllString(parts, `"$1":`)
	if err := json.Unmarshal([]byte("["+parts+"]"), &o.HBase.RowKey); err != nil {
		t.Fatal(parts, err)
	}
	s := o.Schema
	for i, typ := range strings.Fields(types) {
		c, _ := schema.ParseColumnType(typ)
		c.Name = string(rune('a' + i))
		s.Columns, s.Key = append(s.Columns, c), append(s.Key, i)
	}
	s.Columns, _ = schema.Numbered(append(s.Columns, schema.Column{Name: "version", Type: schema.Type{Kind: schema.Int64}, IsVersion: true},
		schema.Column{Name: "cells", Type: schema.Type{Kind: schema.JSON}, Nullable: true, IsCellVersions: true}), 0)
	f, err := decode.NewBatches(o, New)
	return func(key []byte) (string, error) {
		r, rows := putOf("", nil), batch.NewBuilder(s.Columns, 1)
		r.Row, r.Delete = key, true
		defer f.Release()
		if _, err := decode.Decode(f, &decode.Record{Value: encode(r)}, rows); err != nil {
			return "", err
		}
		var values []string
		for _, i := range s.Key {
			values = append(values, strings.ReplaceAll(string(s.Columns[i].AppendText(nil, rows.View().Columns[i].Value(0))), " ", "\xff"))
		}
		return strings.Join(values, " "), nil
	}, err
}

const (
	salted     = `{salt: "computed", length: 1}, {column: "a", until: "#"}, {column: "b", reversed: true}`
	digits     = `{column: "a", encoding: "text", until: "\\x00_"}, {column: "b", encoding: "text", length: 3}`
	varchars   = `{column: "a", encoding: "phoenix"}, {column: "b", encoding: "phoenix", descending: true}`
	someUUID   = "0a1b2c3d-0000-4000-8000-00000000000f"
	someMillis = "\x00\x00\x01\x00\x00\x00\x00\x00"
)

// keyCases have the types, the parts, a key, and its values or a part of the error.
var keyCases = [][4]string{
	{"string timestamp", salted, "\x03ann#\x7f\xff\xfe\xff\xff\xff\xff\xff", "ann 2004-11-03T19:53:47.776"},
	{"string timestamp", salted, "\x03ann", "want the delimiter '#'"},
	{"string timestamp", salted, "\x03ann#\x7f", "part 3, at offset 5"},
	{"string timestamp", salted, "\x03ann#" + someMillis, "the years 1 to 9999"},
	{"string timestamp", salted, "\x03\xff#" + someMillis, "UTF-8"},
	{"int16 int8", digits, "-10\x00_007", "-10 7"},
	{"int16 int8", digits, "0\x00_000", "0 0"},
	{"int16 int8", digits, "012\x00_007", "without leading zeros"},
	{"int16 int8", digits, "12\x00_+07", "of 3 digits"},
	{"int16 int8", digits, "12\x00_300", "fits int8"},
	{"int16 int8", digits, "12\x00_0070", "no further bytes"},
	{"int64 binary", `{literal: "e:"}, {column: "a", length: 2, until: "/"}, {column: "b"}`, "e:\xff\xfe/\x00", "-2 AA=="},
	{"string", `{literal: "e:"}, {column: "a"}`, "f:x", "the literal 'e:'"},
	{"string int8", `{column: "a"}, {literal: "_"}, {column: "b", until: ";"}`, "x_y_\x07;", "x_y 7"},
	{"string int32", `{column: "a"}, {column: "b"}`, "xy", "want 4 bytes"},
	{"int32", `{column: "a", reversed: true}`, "\x7f\xff\xff\x00", "255"},
	{"timestamp", `{column: "a", length: 4, unit: "s", descending: true}`, "\xff\xff\xff\xfe", "1970-01-01T00:00:01"},
	{"timestamp", `{column: "a", encoding: "text", reversed: true, max: 9999}`, "7999", "1970-01-01T00:00:02"},
	{"timestamp", `{column: "a", unit: "ns", encoding: "text"}`, "1000", "1970-01-01T00:00:00.000001"},
	{"timestamp", `{column: "a", unit: "ns"}`, someMillis, "whole microseconds"},
	{"timestamp", `{column: "a", length: 12}`, someMillis + "\x00\x0f\x42\x40", "a TIMESTAMP"},
	{"timestamp", `{column: "a", pattern: "yyyy-MM-ddTHHmmssSSS"}`, "2026-02-28T235959123", "2026-02-28T23:59:59.123"},
	{"date", `{column: "a", pattern: "ddMMyyyy"}`, "01032026", "2026-03-01"},
	{"date", `{column: "a", pattern: "ddMMyyyy"}`, "29022026", "a time as ddMMyyyy"},
	{"date", `{column: "a"}`, someMillis, "midnight"},
	{"uuid", `{column: "a", encoding: "text"}`, someUUID, someUUID},
	{"uuid", `{column: "a", encoding: "text", length: 32}`, strings.ReplaceAll(someUUID, "-", ""), someUUID},
	{"uuid", `{column: "a", encoding: "text"}`, strings.ToUpper(someUUID), "lower case"},
	{"string string", varchars, "x\x00\x86\xff", "x y"},
	{"string string", varchars, "xyz", "xyz "},
	{"string string", varchars, "\x00\x86\xff", " y"},
	{"string string", varchars, "x\x00", "no separator"},
	{"string string", varchars, "x\x00\xff", "a descending value"},
	{"decimal(4,1) decimal(4,1)", varchars, "\x3e\x59\x33\x66\x00\x3e\xfd\xff", "-12.5 1.0"},
	{"decimal(4,1) decimal(4,1)", varchars, "\xc1\x0d\x34", "fits decimal(4,1)"},
	{"string", `{salt: "phoenix", buckets: 4}, {column: "a"}`, "\x01a", "salt for 4 buckets"},

	{"string", `{salt: "phoenix"}, {column: "a"}`, "", "buckets: N"},
	{"string", `{salt: "computed", column: "a"}`, "", "want {column"},
	{"string", `{column: "a", length: 1}, {salt: "computed"}`, "", "part 2 of the row key: its end is unknown"},
	{"string string", `{column: "a"}, {column: "b"}`, "", "part 1 of the row key: its end is unknown"},
	{"string", `{column: "a", until: "\\0"}`, "", "at each backslash"},
	{"string", `{column: "a", reversed: true}`, "", "reversed subtracts"},
	{"string", `{column: "a", pattern: "yyyy"}`, "", "pattern needs"},
	{"date", `{column: "a", pattern: "yyyydd"}`, "", "the first few of"},
	{"int32", `{column: "a", unit: "s"}`, "", "unit needs"},
	{"int32", `{column: "a", max: 9}`, "", "max needs"},
	{"int32", `{column: "a", length: 8}`, "", "at most 4"},
	{"uuid", `{column: "a", length: 36}`, "", "want 16"},
	{"decimal(4,1)", `{column: "a"}`, "", "the same decimal"},
	{"string binary", varchars, "", "VARBINARY DESC"},
}

func TestRowKeysFillColumnsOrNameThePart(t *testing.T) {
	for _, c := range keyCases {
		got := ""
		read, err := keyReader(t, c[0], c[1])
		if err == nil {
			got, err = read([]byte(c[2]))
		}
		if !strings.HasPrefix(got, c[3]) && (err == nil || !strings.Contains(err.Error(), c[3])) {
			t.Errorf("%s, %q: got %q and %v, want %s", c[1], c[2], got, err, c[3])
		}
	}
}

func TestDifferentKeysStayDifferent(t *testing.T) {
	for i, c := range keyCases {
		checkSimilarKeys(t, uint8(i), []byte(c[2]), 'A')
	}
}

func FuzzDifferentKeysStayDifferent(f *testing.F) {
	for i, c := range keyCases {
		f.Add(uint8(i), []byte(c[2]), byte('9'))
	}
	f.Fuzz(checkSimilarKeys)
}

// checkSimilarKeys requires that a key and those that differ from it in one byte all become different
// rows, or bad records.
func checkSimilarKeys(t *testing.T, layout uint8, key []byte, other byte) {
	c := keyCases[int(layout)%len(keyCases)]
	read, err := keyReader(t, c[0], strings.Replace(c[1], `salt: "computed", length: 1`, `literal: "\\x03"`, 1))
	if err != nil || len(key) > 64 {
		return
	}
	keys := [][]byte{key}
	for i := range len(key) + 1 {
		after := key[min(i+1, len(key)):]
		for _, b := range [][]byte{nil, {other}, {0}, {1}, {0xff}, {'0'}, {'1'}, {'+'}, {'-'}, {' '}} {
			keys = append(keys, slices.Concat(key[:i], b, key[i:]), slices.Concat(key[:i], b, after))
		}
	}
	seen := map[string][]byte{}
	for _, key := range keys {
		row, err := read(key)
		if err == nil && seen[row] != nil && !bytes.Equal(seen[row], key) {
			t.Fatalf("%s: the keys %q and %q both become %s", c[1], seen[row], key, row)
		} else if err == nil {
			seen[row] = key
		} else if len(key) > 0 && !strings.Contains(err.Error(), "whose part") {
			t.Fatalf("%s: %q: got %v, want the part", c[1], key, err)
		}
	}
}

var phoenixTypes = map[string]string{
	"TINYINT": "int8", "SMALLINT": "int16", "INTEGER": "int32", "INT": "int32", "BIGINT": "int64", "LONG": "int64", "BOOLEAN": "bool",
	"FLOAT": "float32", "DOUBLE": "float64", "VARCHAR": "string", "CHAR(3)": "string", "DATE": "timestamp", "TIME": "timestamp",
	"TIMESTAMP": "timestamp", "DECIMAL(38,5)": "decimal(38,5)",
}

// Phoenix itself wrote the keys and cells; see testdata/PhoenixRows.java.
func TestPhoenixKeysAndCells(t *testing.T) {
	text, err := os.ReadFile("testdata/phoenix.txt")
	if err != nil || len(text) == 0 {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		words, o := strings.Fields(line), decode.Options{HBase: decode.HBase{Encoding: Phoenix}}
		name, unsigned := strings.CutPrefix(words[0], "UNSIGNED_")
		typ, settings := phoenixTypes[name], map[string]string{"TIMESTAMP": ", length: 12", "CHAR(3)": ", length: 3"}[name]
		if unsigned {
			o.HBase.Unsigned = []string{"f:q"}
		} else {
			settings += `, encoding: "phoenix"`
		}
		c, _ := schema.ParseColumnType(typ)
		value, _ := schema.ParseValue(c.Type, words[1])
		want := string(c.AppendText(nil, value))
		cell, _ := hex.DecodeString(words[2])
		if got := decodeInto(t, typ, o, encode(putOf("q", cell))); !strings.HasPrefix(got, want+" ") {
			t.Errorf("%sgot the cell %s", line, got)
		}
		kind := PhoenixKindOf(cell)
		keepsValue := kind == schema.Binary || kind == schema.String || kind == schema.Int64 && isTime(c.Type)
		if kind != c.Type.Kind && !keepsValue {
			t.Errorf("%sgot the guess %s", line, kind)
		}
		for i := 0; i < 2 && c.Type.Keyable(); i++ {
			both := [2]string{settings, settings}
			both[1-i] += ", descending: true"
			read, err := keyReader(t, typ+" "+typ, `{salt: "phoenix", buckets: 7}, {column: "a"`+both[0]+`}, {column: "b"`+both[1]+`}`)
			if err != nil {
				t.Fatal(err)
			}
			key, _ := hex.DecodeString(words[3+i])
			if got, err := read(key); got != want+" "+want {
				t.Errorf("%sgot the key %s and %v", line, got, err)
			}
		}
	}
}

func FuzzPhoenixCell(f *testing.F) {
	types := []string{"int8", "int64", "float32", "float64", "decimal(38,2)", "string", "bool", "uuid", "timestamp", "date"}
	for i := range types {
		f.Add(uint8(i), []byte("\xc1\x02\x03"))
	}
	f.Fuzz(func(t *testing.T, typ uint8, value []byte) {
		PhoenixKindOf(value)
		got := decodeInto(t, types[int(typ)%len(types)], decode.Options{HBase: decode.HBase{Encoding: Phoenix}}, encode(putOf("q", value)))
		if strings.HasPrefix(got, "decode: bad_syntax") {
			t.Errorf("%q: %s", value, got)
		}
	})
}
