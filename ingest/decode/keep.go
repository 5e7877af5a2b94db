package decode

// Columns that keep their existing value.

import "nyala/store/schema"

// Keep marks a column as keeping the value of the table's existing row. If there is no such row, it
// gets its default, or null, or its type's zero value. The column must not be in the primary key.
func (row *Row) Keep(column int) {
	row.ClearColumns([]int{column})
	k, c := &row.Columns[column], &row.Options.Schema.Columns[column]
	switch {
	case c.Default != nil:
		k.AppendValue(*c.Default)
	case c.Type.Kind == schema.JSON && !c.Nullable:
		k.AppendBytes([]byte("null")) // empty text is not valid JSON
	default:
		k.AppendValue(EmptyValue(c))
	}
	k.KeepLast()
	row.Filled++
}
