package hbase

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

func encode(r Record) []byte {
	text := func(b, s []byte) []byte { return append(binary.AppendVarint(b, int64(len(s))), s...) }
	b := append(binary.AppendVarint(text(nil, r.Row), r.Timestamp), map[bool]byte{true: 1}[r.Delete])
	return text(text(text(text(b, r.Value), r.Qualifier), r.Family), r.Table)
}

func putOf(qualifier string, value []byte) Record {
	return Record{Row: []byte("r"), Timestamp: 7, Value: value, Qualifier: []byte(qualifier), Family: []byte("f"), Table: []byte("t")}
}

// decodeInto returns the text of the cell f:q and of the cell versions, or the error.
func decodeInto(t testing.TB, typ string, o decode.Options, record []byte) string {
	c, err := schema.ParseColumnType(typ)
	if err != nil {
		t.Fatal(err)
	}
	c.Name, c.Nullable, c.Cell = "q", true, "f:q"
	columns, _ := schema.Numbered([]schema.Column{{Name: "key", Type: schema.Type{Kind: schema.Binary}}, c,
		{Name: "version", Type: schema.Type{Kind: schema.Int64}, IsVersion: true},
		{Name: "cells", Type: schema.Type{Kind: schema.JSON}, Nullable: true, IsCellVersions: true}}, 0)
	o.Schema, o.Format, o.Rows = &schema.Schema{Columns: columns, Key: []int{0}}, decode.FormatHBase, decode.WholeValue
	o.TimestampUnit = decode.Milliseconds
	f, err := decode.NewBatches(o, New)
	if err != nil {
		return err.Error()
	}
	rows := batch.NewBuilder(columns, 1)
	if _, err := decode.Decode(f, &decode.Record{Value: record}, rows); err != nil {
		return err.Error()
	}
	b, value := rows.View(), "kept"
	if v := b.Columns[1].Value(0); !b.Columns[1].IsKept(0) && v.Null {
		value = "null"
	} else if !b.Columns[1].IsKept(0) {
		value = string(columns[1].AppendText(nil, v))
	}
	return fmt.Sprintf("%s %s", value, b.Columns[3].Bytes(0))
}

// The numbers are as org.apache.hadoop.hbase.util.Bytes writes them.
func TestValues(t *testing.T) {
	for _, c := range [][3]string{
		{"int64", "fffffffffffffffe", "-2 "}, {"int32", "80000000", "-2147483648 "}, {"int16", "0100", "256 "}, {"int8", "ff", "-1 "},
		{"int64", "00000007", "7 "}, {"int64", "", "null "}, {"float64", "4029000000000000", "12.5 "}, {"float32", "41480000", "12.5 "},
		{"float64", "7ff8000000000000", "NaN "}, {"bool", "ff", "true "}, {"bool", "00", "false "},
		{"decimal(8,2)", "0000000204e2", "12.50 "}, {"decimal(8,2)", "00000001fb1e", "-125.00 "},
		{"timestamp", "00000000000003e8", "1970-01-01T00:00:01"}, {"string", "c3a922", `é" `}, {"json", "5b315d", "[1] "},
		{"uuid", strings.Repeat("ab", 16), "abababab-"},
		{"binary", strings.Repeat("d34d34", 8), strings.Repeat("0", 32) + " "}, // its base64 looks like a hash

		{"int64", "31323334", "hbase.text"}, {"int32", "0000000000000001", "a number of 4 bytes"}, {"bool", "31", "hbase.text"},
		{"float64", "0001", "a number of 8 bytes"}, {"decimal(8,2)", "31322e3530", "a BigDecimal"}, {"string", "ff", "a binary column"},
		{"json", hex.EncodeToString([]byte(`1,"version":9`)), "valid JSON"},
	} {
		value, _ := hex.DecodeString(c[1])
		got := decodeInto(t, c[0], decode.Options{}, encode(putOf("q", value)))
		if !strings.HasPrefix(got, c[2]) && !(strings.HasPrefix(got, "decode: bad_type: column q") && strings.Contains(got, c[2])) {
			t.Errorf("%s of %s: got %s, want %s", c[0], c[1], got, c[2])
		}
	}
}

func TestSettings(t *testing.T) {
	deletion := func(qualifier string) Record { r := putOf(qualifier, nil); r.Delete = true; return r }
	skipped := decode.ErrNoRow.Error()
	for i, c := range []struct {
		o    decode.Options
		r    Record
		want string
	}{
		{decode.Options{HBase: decode.HBase{Text: []string{"f:q"}}}, putOf("q", []byte("12345678")), `12345678 {"cells":{"f:q":7}}`},
		{decode.Options{}, deletion("q"), `kept {"deleted":{"f:q":7}}`},
		{decode.Options{}, deletion(""), `kept {"deleted":{"f:*":7}}`},
		{decode.Options{Evolve: true}, deletion("*"), `kept {"deleted":{"f:\\x2A":7}}`},
		{decode.Options{Evolve: true}, deletion("é\\\xff\n"), `kept {"deleted":{"f:é\\x5C\\xFF\\x0A":7}}`},
		{decode.Options{}, putOf("other", nil), skipped},
		{decode.Options{Evolve: true, Drop: []string{"f:other"}}, putOf("other", nil), skipped},
		{decode.Options{HBase: decode.HBase{Table: "other"}}, deletion(""), skipped},
		{decode.Options{RefuseUnknownFields: true}, putOf("other", nil), "decode: unknown_field"},
		{decode.Options{Tested: []int{1}}, deletion(""), "where: a record of HBase has only one cell"},
		{decode.Options{}, Record{}, "decode: bad_syntax"},
	} {
		if got := decodeInto(t, "int64", c.o, encode(c.r)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%d: got %s, want %s", i, got, c.want)
		}
	}
}

// Whatever the bytes are, the JSON of a record is valid.
func FuzzRecord(f *testing.F) {
	types := []string{"int64", "float32", "decimal(38,2)", "string", "binary", "bool", "uuid", "timestamp", "json", "list<int32>"}
	for i := range types {
		f.Add(uint8(i), encode(putOf("q", []byte("\x00\x00\x00\x01\"]}1"))))
	}
	f.Fuzz(func(t *testing.T, typ uint8, record []byte) {
		got := decodeInto(t, types[int(typ)%len(types)], decode.Options{Evolve: true}, append([]byte{}, record...))
		if _, ok := Parse(record); ok && strings.HasPrefix(got, "decode: bad_syntax") && !strings.Contains(got, "column q") {
			t.Errorf("%q: %s", record, got)
		}
	})
}
