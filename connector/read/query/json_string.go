package query

// JSON columns as strings, for Parquet files: Polars refuses Parquet's type for JSON.

import (
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// JSONAsString returns s with strings in place of JSON.
func JSONAsString(s *schema.Schema) *schema.Schema {
	out := *s
	out.Columns = slices.Clone(s.Columns)
	for i := range out.Columns {
		asString(&out.Columns[i].Type)
	}
	return &out
}

// JSONAsStrings returns b with strings in place of JSON. It copies no values.
func JSONAsStrings(b *batch.Batch) *batch.Batch {
	out := &batch.Batch{Rows: b.Rows, Columns: slices.Clone(b.Columns)}
	for i := range out.Columns {
		asString(&out.Columns[i].Type)
	}
	return out
}

func asString(t *schema.Type) {
	if t.Kind == schema.JSON {
		t.Kind = schema.String
	}
}
