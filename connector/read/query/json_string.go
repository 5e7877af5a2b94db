package query

// Converts JSON columns to strings for Parquet files, because Polars rejects Parquet's JSON type.

import (
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// JSONAsStrings returns b with its JSON columns retyped as strings. It copies no values.
func JSONAsStrings(b *batch.Batch) *batch.Batch {
	out := &batch.Batch{Rows: b.Rows, Columns: slices.Clone(b.Columns)}
	for i := range out.Columns {
		if t := &out.Columns[i].Type; t.Kind == schema.JSON {
			t.Kind = schema.String
		}
	}
	return out
}
