package configs

// Qualifiers that are data: a table's qualifier_columns, and a connector's hbase.qualifier.

import (
	"cmp"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// rowKey returns the primary key without the qualifier columns.
func (t *Table) rowKey() []string { return t.PrimaryKey[:len(t.PrimaryKey)-len(t.QualifierColumns)] }

// readQualifierColumns must run after the cell versions are read, and before the partitions.
func (t *tableSettings) readQualifierColumns() {
	found, ok := yamldoc.List(t.Section, "qualifier_columns", anyText)
	if !ok || len(found) == 0 || !t.complete {
		return
	}
	at, object := t.Node("qualifier_columns").At, t.Object("qualifier_columns")
	names, others := yamldoc.Values(found), len(t.PrimaryKey)-len(found)
	cells := slices.DeleteFunc(slices.Clone(t.Columns), func(c Column) bool { return t.CellOf(c) == "" })
	switch {
	case others < 1 || !slices.Equal(names, t.PrimaryKey[others:]):
		t.Report(at, object, yamldoc.Problemf("got %s, want the last columns of the primary key", flowList(names)).
			WithHint("the columns of the row key come before them"))
	case t.Node("cell_versions") == nil:
		t.Report(at, object, yamldoc.Problem{Message: "each row is then a cell of HBase, so the table needs cell_versions"})
	case t.CellVersions == "":
	case len(cells) != 1:
		t.Report(at, object, yamldoc.Problemf("got %d columns besides the key and the versions, want 1 for the value", len(cells)).
			WithHint("each row is one cell; give every other family its own table and connector"))
	case len(cells[0].Cell) < 2 || strings.Index(cells[0].Cell, ":") != len(cells[0].Cell)-1:
		t.Report(at, object, yamldoc.Problemf("column %s has the values of all qualifiers, so its cell must be a family", cells[0].Name).
			WithHint(`write the family and a colon, as in cell: "cf:"`))
	default:
		t.QualifierColumns = names
	}
}

// checkQualifier checks that hbase.qualifier fills exactly the table's qualifier columns. It returns the
// other ones among the key columns that records fill.
func (c *connectorSettings) checkQualifier(keys []string) (rowKey []string) {
	t := c.table
	var filled []string
	for _, p := range c.HBase.Qualifier {
		if p.Column != "" {
			filled = append(filled, p.Column)
		}
	}
	slices.Sort(filled)
	rowKey = slices.DeleteFunc(slices.Clone(keys), func(name string) bool {
		return slices.Contains(t.QualifierColumns, name) || slices.Contains(filled, name)
	})
	at, object := cmp.Or(c.Node("hbase"), c.Node("format")).At, c.Object("hbase")
	switch {
	case t.QualifierColumns == nil && c.HBase.Qualifier == nil:
	case t.QualifierColumns == nil:
		c.Report(at, object, yamldoc.Problemf("qualifier needs the qualifier_columns of table %s", t.Name).
			WithHint("each qualifier becomes a row, never the key of a map: give this family a table of its own"))
	case !slices.Equal(filled, slices.Sorted(slices.Values(t.QualifierColumns))):
		c.Report(at, object, yamldoc.Problemf("qualifier fills %s, want the qualifier_columns of table %s: %s",
			flowList(filled), t.Name, flowList(t.QualifierColumns)).
			WithHint("list its parts, as in hbase: {qualifier: [{column: "+t.QualifierColumns[0]+"}]}"))
	case len(rowKey)+len(filled) != len(keys):
		c.Report(at, object, yamldoc.Problem{Message: "add or constants fills a column of the qualifier",
			Hint: "a column can have only one source"})
	}
	return rowKey
}

// checkOneCell rejects a connector that would add columns to a table with qualifier columns.
func (c *connectorSettings) checkOneCell() {
	if c.table.QualifierColumns != nil && c.OnUnknownField == UnknownFieldEvolve {
		c.Report(c.Node("on_unknown_field").At, c.Object("on_unknown_field"),
			yamldoc.Problemf("table %s has qualifier_columns, so it cannot get further columns", c.table.Name).
				WithHint("give every other family its own table and connector"))
	}
}
