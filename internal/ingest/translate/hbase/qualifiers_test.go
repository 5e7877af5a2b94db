package hbase

import (
	"testing"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// The tablet looks for a family delete under no other key.
func TestFamilyDeleteHasTheZeroQualifier(t *testing.T) {
	for _, typ := range []string{"int8", "int64", "string", "binary", "uuid", "date", "timestamp", "decimal(8,2)", "decimal(30,2)"} {
		q, _ := schema.ParseColumnType(typ)
		q.Name = "q"
		text := schema.Type{Kind: schema.String}
		columns, _ := schema.Numbered([]schema.Column{{Name: "key", Type: text}, q, {Name: "value", Type: text, Nullable: true, Cell: "f:"},
			{Name: "version", Type: schema.Type{Kind: schema.Int64}, IsVersion: true},
			{Name: "cells", Type: schema.Type{Kind: schema.JSON}, Nullable: true, IsCellVersions: true}}, 0)
		f, err := decode.NewBatches(decode.Options{Schema: &schema.Schema{Columns: columns, Key: []int{0, 1}, Qualifiers: 1},
			Format: decode.FormatHBase, Rows: decode.WholeValue, TimestampUnit: decode.Milliseconds, TimeZone: "+02:00",
			EmptyAsNull: true, HBase: decode.HBase{Encoding: Phoenix, Qualifier: []decode.KeyPart{{Column: "q"}}}}, New)
		if err != nil {
			t.Fatalf("%s: %v", typ, err)
		}
		r, rows := putOf("", nil), batch.NewBuilder(columns, 1)
		r.Delete = true
		if _, err := decode.Decode(f, &decode.Record{Value: encode(r)}, rows); err != nil {
			t.Fatalf("%s: %v", typ, err)
		}
		got := rows.View().Columns
		if schema.Compare(q.Type, got[1].Value(0), schema.ZeroQualifier(q.Type)) != 0 ||
			batch.FamilyDelete(got[4].Value(0)) != batch.VersionOf(r.Timestamp) {
			t.Errorf("%s: got the qualifier %v, and %s", typ, got[1].Value(0), got[4].Bytes(0))
		}
	}
}
