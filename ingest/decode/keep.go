package decode

// Columns that keep what the table's row has.

import "nyala/store/schema"

// Keep fills a column so that it keeps what the table's row has. If there is no such row, it gets
// its default, or null, or the empty value of its type. The column must not be in the primary key.
func (row *Row) Keep(column int) {
	row.ClearColumns([]int{column})
	k, c := &row.Columns[column], &row.Options.Schema.Columns[column]
	switch {
	case c.Default != nil:
		k.AppendValue(*c.Default)
	case c.Type.Kind == schema.JSON && !c.Nullable:
		k.AppendBytes([]byte("null")) // an empty text is no JSON
	default:
		k.AppendValue(EmptyValue(c))
	}
	k.KeepLast()
	row.Filled++
}
