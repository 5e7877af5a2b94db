package decode

// Explicit nulls, which edition 2 distinguishes from absent fields.

import "slices"

// Null records that the record has an explicit null for these columns. In edition 2, a nullable
// column then stays null instead of taking its default.
func (row *Row) Null(columns ...int) {
	if !row.Options.Edition2() {
		return
	}
	for _, column := range columns {
		if c := &row.Options.Schema.Columns[column]; c.Nullable && c.Default != nil && !slices.Contains(row.nulls, column) {
			row.nulls = append(row.nulls, column)
		}
	}
}

// forgetNull undoes Null, for a field that is repeated in the record.
func (row *Row) forgetNull(column int) {
	if i := slices.Index(row.nulls, column); i >= 0 {
		row.nulls = slices.Delete(row.nulls, i, i+1)
	}
}
