package where

// The condition of a conditional write.

import (
	"slices"
	"time"

	"nyala/store/schema"
)

// BindStoredRow binds a condition on a row that may not exist. Such a row has null in every column.
func BindStoredRow(text, table string, s *schema.Schema, now time.Time) (*Condition, error) {
	return TypedJSON.BindStoredRow(text, table, s, now)
}

// BindStoredRow is the function BindStoredRow under these semantics. Tablets bind the text when they
// apply their logs, so what it means under one version must never change.
func (v Semantics) BindStoredRow(text, table string, s *schema.Schema, now time.Time) (*Condition, error) {
	nullable := *s
	nullable.Columns = slices.Clone(s.Columns)
	for i := range nullable.Columns {
		nullable.Columns[i].Nullable = true
	}
	return bind(text, &binder{table: table, s: &nullable, now: now, semantics: v})
}

// MissingRow returns the values with which Fits tests a row that does not exist.
func MissingRow(s *schema.Schema) []schema.Value {
	return slices.Repeat([]schema.Value{schema.Null}, len(s.Columns))
}
