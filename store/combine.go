package store

// Applies the merge rules of columns, as a part of completing rows.

import (
	"nyala/store/batch"
	"nyala/store/schema"
)

// combine computes a row's values in the columns that have merge rules. It returns the id of a sum
// that would overflow, or 0 if the row takes effect.
//
// Other columns are completed after all rows are resolved. These cannot wait, because an overflow
// decides whether the row replaces the stored one.
func (c *completion) combine(row int) (overflow schema.ColumnID) {
	op, exists := c.entry.Op(row), c.replaced[row].exists()
	for _, i := range c.ruled {
		column, stored := &c.schema.Columns[i], schema.Null
		keeps := c.keeps(row, i)
		if exists && (keeps || op == batch.Merge) {
			stored = c.replacedValue(row, i)
		}
		v := cell{&c.entry.Batch, row}.value(i, column)
		if keeps && exists {
			v = stored
		} else if op == batch.Merge {
			var ok bool
			if v, ok = column.Combine(stored, v); !ok {
				return column.ID
			}
		}
		c.combined[i][row] = v
	}
	c.replaced[row].applied = true
	return 0
}

// reportReturned reports the rows that the entry's clauses return. For a row without effect, that is
// the stored one.
func (c *completion) reportReturned(x *scratch) {
	for _, clause := range c.entry.Clauses {
		row := int(clause.Row)
		if !clause.Returning || x.isDuplicate(c.entry, row) || x.verdicts.rejects(row) {
			continue
		}
		var values []schema.Value
		for i := range c.schema.Columns {
			if c.replaced[row].applied {
				values = append(values, c.value(row, i))
			} else if c.replaced[row].exists() {
				values = append(values, c.replacedValue(row, i))
			}
		}
		x.verdicts.report(c.entry.Offset(row), c.schema, values)
	}
}
