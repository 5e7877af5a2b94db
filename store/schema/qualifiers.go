package schema

// Key columns that hold the qualifier of an HBase cell.

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// QualifierColumns returns the positions of the key columns that Schema.Qualifiers counts.
func (s *Schema) QualifierColumns() []int { return s.Key[len(s.Key)-s.Qualifiers:] }

// Family returns the only cell of a table with qualifier columns, even if its column is dropped.
func (s *Schema) Family() (cell string) {
	for _, d := range s.Dropped {
		cell = cmp.Or(cell, d.Cell)
	}
	for _, c := range s.Columns {
		cell = cmp.Or(cell, c.Cell)
	}
	return cell
}

// RowKey returns the start of an encoded primary key, without the qualifier columns.
func (s *Schema) RowKey(key []byte) []byte {
	end := 0
	for _, position := range s.Key[:len(s.Key)-s.Qualifiers] {
		width := s.Columns[position].Type.Width()
		if width == 0 {
			width = bytes.Index(key[end:], []byte{0, 1}) + 2
		}
		end += width
	}
	return key[:end:end]
}

// ZeroQualifier returns what a qualifier column of type t has in the delete of an entire family.
func ZeroQualifier(t Type) Value {
	if t.Kind == UUID {
		return Value{Bytes: make([]byte, 16)}
	}
	return Value{}
}

// HasZeroQualifier reports whether an encoded primary key is that of its row key's family deletes.
func (s *Schema) HasZeroQualifier(key []byte) bool {
	var zero []byte
	for _, position := range s.QualifierColumns() {
		zero = AppendKeyValue(zero, s.Columns[position].Type, ZeroQualifier(s.Columns[position].Type))
	}
	return zero != nil && bytes.HasSuffix(key, zero) && len(s.RowKey(key))+len(zero) == len(key)
}

// validateQualifiers must run after the partitions are validated.
func (s *Schema) validateQualifiers() error {
	if s.Qualifiers == 0 {
		return nil
	}
	if s.Qualifiers < 0 || s.Qualifiers >= len(s.Key) || s.CellVersionsColumn() < 0 {
		return errors.New("schema: qualifier columns need cell versions, and another key column before them")
	}
	for _, position := range s.QualifierColumns() {
		hashes := func(r HashRule) bool { return slices.Contains(s.Hashed(r), position) }
		if slices.Contains(s.Hash, position) || slices.ContainsFunc(s.Rules, hashes) || (s.Range != nil && s.Range.Column == position) {
			return fmt.Errorf("schema: qualifier column %s cannot partition the table", s.Columns[position].Name)
		}
	}
	for _, c := range s.Columns {
		if c.Cell != "" && c.Cell != s.Family() { // the stored deletes are those of that family
			return fmt.Errorf("schema: column %s has the cell %q, but a table with qualifier columns keeps its family %q",
				c.Name, c.Cell, s.Family())
		}
	}
	return nil
}
