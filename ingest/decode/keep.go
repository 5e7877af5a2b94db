package decode

// Columns that keep their existing value, and explicit nulls, which differ from absent fields.

import (
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Keep marks a column as keeping the value of the table's existing row. If there is no such row, it
// gets its default, or null, or its type's zero value. The column must not be in the primary key.
func (row *Row) Keep(column int) {
	if r := row.rescue; r != nil { // the column's last value may have been rescued
		r.patches = true
		if column == r.column {
			return
		}
	}
	row.ClearColumns([]int{column})
	k := &row.Columns[column]
	c := &row.Options.Schema.Columns[column]
	switch {
	case c.Default != nil:
		k.AppendValue(*c.Default)
	case c.IsVersion:
		k.AppendInt(0)
	case c.Type.Kind == schema.JSON && !c.Nullable:
		k.AppendBytes([]byte("null")) // empty text is not valid JSON
	default:
		k.AppendValue(EmptyValue(c))
	}
	k.KeepLast()
	row.Filled++
}

// keepsAbsent reports whether a merge keeps a column for which its record has no value. A required
// column is never kept, because a new row would get an invented value.
func (row *Row) keepsAbsent(column int) bool {
	s := row.Options.Schema
	c := &s.Columns[column]
	return (c.Nullable || (c.Default != nil && !slices.Contains(s.Key, column))) && !c.IsVersion && !slices.Contains(row.nulls, column)
}

// adviseMissing explains why a column must have a value.
func (row *Row) adviseMissing(column int) {
	switch {
	case slices.Contains(row.Options.Schema.Key, column):
		row.Fault.advice = ", because the column is in the primary key"
	case row.Options.Op == batch.Merge:
		row.Fault.advice = "; write: merge can keep only a column that is nullable or has a default, because the row may be new"
	}
}

// SeesNulls reports whether an explicit null differs from an absent field.
func (o *Options) SeesNulls() bool { return !o.NullIsDefault || o.Op == batch.Merge }

// Null records that the record has an explicit null for these columns. A nullable column then
// stays null instead of taking its default. A merge also clears the stored value.
func (row *Row) Null(columns ...int) {
	if !row.Options.SeesNulls() {
		return
	}
	for _, column := range columns {
		c := &row.Options.Schema.Columns[column]
		if ((c.Nullable && c.Default != nil) || row.Options.Op == batch.Merge) && !slices.Contains(row.nulls, column) {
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
