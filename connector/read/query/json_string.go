package query

// JSON columns as strings, for Parquet files: Polars refuses Parquet's type for JSON.

import (
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// JSONAsStrings returns b with strings in place of JSON. It copies no values.
func JSONAsStrings(b *batch.Batch) *batch.Batch {
	out := &batch.Batch{Rows: b.Rows, Columns: slices.Clone(b.Columns)}
	for i := range out.Columns {
		if t := &out.Columns[i].Type; t.Kind == schema.JSON {
			t.Kind = schema.String
		}
	}
	return out
}
