package schema

// Tables whose version column applies to each cell, as HBase's timestamps do.

import (
	"fmt"
	"slices"
	"strings"
)

// CellVersionsColumn returns the position of the column that has the versions of a row's cells, or -1.
func (s *Schema) CellVersionsColumn() int {
	for i := range s.Columns {
		if s.Columns[i].IsCellVersions {
			return i
		}
	}
	return -1
}

// CellVersionsColumnName returns the name of that column, or "".
func (s *Schema) CellVersionsColumnName() string {
	if p := s.CellVersionsColumn(); p >= 0 {
		return s.Columns[p].Name
	}
	return ""
}

func (s *Schema) validateCells() error {
	position, version, cells := s.CellVersionsColumn(), s.VersionColumn(), map[string]bool{}
	for i, c := range s.Columns {
		isCell := position >= 0 && i != position && i != version && !slices.Contains(s.Key, i)
		isText := c.Type.Kind == JSON || c.Type.Kind == String // as in the files for other engines
		switch {
		case c.IsCellVersions && (i != position || !isText || c.Since != 0 || version < 0 || s.Columns[version].Type.Width() != 8):
			return fmt.Errorf("schema: column %s cannot have the cell versions: want one original json column, and 64-bit versions", c.Name)
		case isCell != (c.Cell != "") || cells[c.Cell] || strings.HasSuffix(c.Cell, "*"):
			return fmt.Errorf("schema: column %s: cell %q is missing, a duplicate, or not allowed", c.Name, c.Cell)
		case (isCell || i == position) && (!c.Nullable || c.Default != nil):
			return fmt.Errorf("schema: column %s must be nullable and have no default, because its table has cell versions", c.Name)
		}
		cells[c.Cell] = isCell
	}
	return nil
}
