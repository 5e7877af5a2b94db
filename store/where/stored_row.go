package where

// The condition of a conditional write.

import (
	"slices"
	"time"

	"nyala/store/schema"
)

// BindStoredRow binds a condition on a row that may not exist. Such a row has null in every column.
//
// Tablets bind the text when they apply their logs, so what it means must never change.
func BindStoredRow(text, table string, s *schema.Schema, now time.Time) (*Condition, error) {
	nullable := *s
	nullable.Columns = slices.Clone(s.Columns)
	for i := range nullable.Columns {
		nullable.Columns[i].Nullable = true
	}
	return Bind(text, table, &nullable, now)
}

// MissingRow returns the values with which Fits tests a row that does not exist.
func MissingRow(s *schema.Schema) []schema.Value {
	return slices.Repeat([]schema.Value{schema.Null}, len(s.Columns))
}
