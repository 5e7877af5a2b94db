package configs

// A table's cell versions, and the format that needs them: HBase's.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"nyala/store/schema"
)

// FormatHBase is a cell or a delete, as the Kafka proxy of hbase-connectors writes it.
const FormatHBase Format = "hbase"

// HBase has the settings of FormatHBase.
type HBase struct {
	Table string   // the records of other tables are skipped; "" means that none is
	Text  []string // cells whose values are text, whatever their columns' types
}

func (h *HBase) keySpecs() []keySpec {
	return []keySpec{
		optionalKey("table", &h.Table, parseText),
		listKey("text", &h.Text, parseCell, `a list of cells such as ["cf:price"]`),
	}
}

func parseCell(v value) (string, error) {
	if strings.HasSuffix(v.text, "*") {
		return "", problem{got(v, "the name of one cell").message, `a column takes one qualifier; write a * at its end as \x2A`}
	}
	return parseText(v)
}

// CellOf returns the cell of one of the table's columns, or "" if it is not one.
func (t *Table) CellOf(c Column) string {
	if t.CellVersions == "" || c.Name == t.CellVersions || c.Name == t.VersionColumn || slices.Contains(t.PrimaryKey, c.Name) {
		return ""
	}
	return cmp.Or(c.Cell, c.Name)
}

// readCellVersions must run after the primary key and the version column are read.
func (t *tableSettings) readCellVersions() {
	name, object := optional(t.section, "cell_versions", "", anyText), t.object("cell_versions")
	if name.value != "" {
		switch c, version := t.column(name.value, name.at, object), t.columns[t.VersionColumn]; {
		case c == nil || c.Type.Kind == "":
		case c.Type.kind() != schema.JSON || !c.Nullable || c.Default != nil:
			t.fault(name.at, object, problem{"column " + c.Name + " must be of type json, nullable, and without a default", ""})
		case version == nil || version.Type.parsed().Width() != 8:
			t.fault(name.at, object, problem{"the table needs a version_column of type int64 or timestamp",
				"it has the version of each write"})
		default:
			t.CellVersions = c.Name
		}
		if t.CellVersions == "" {
			return
		}
	}
	columnOf := map[string]string{}
	for _, name := range t.names {
		c := t.columns[name]
		cell, object := t.CellOf(c.Column), t.label+", column "+name
		switch {
		case cell == "" && c.Cell != "":
			t.fault(c.cellAt, object, problem{"cell needs the table's cell_versions, and a column outside the key and the versions",
				"remove it"})
		case cell == "":
		case columnOf[cell] != "":
			t.fault(c.nameAt, object, problem{fmt.Sprintf("column %s already has the cell %s", columnOf[cell], quote(cell)), ""})
		case !c.Nullable || c.Default != nil:
			t.fault(c.nameAt, object, problem{"any cell can be absent or deleted, because the table has cell_versions",
				"add nullable: true, and set no default"})
		}
		columnOf[cell] = name
	}
}

// checkCells must run after the fields and the added and constant columns are read.
func (c *connectorSettings) checkCells() {
	if c.Format == FormatHBase && c.node("write") == nil { // also without a table, as with create_tables
		c.Write = WriteChanges
	}
	t := c.table
	if t == nil || !t.whole {
		return
	}
	if t.CellVersions != "" && c.Rescue != "" {
		c.fault(c.node("rescue").at, c.object("rescue"),
			problem{"rescued values have no versions, but table " + t.Name + " has cell_versions",
				"remove it; a value that fits no column is then a dead letter"})
	}
	if c.Format != FormatHBase {
		return
	}
	at, object := c.node("format").at, c.object("format")
	if t.node("cell_versions") == nil {
		c.fault(at, object, problem{"HBase's cells arrive in any order, so table " + t.Name + " needs cell_versions",
			"`nyala config infer` generates such a table"})
	}
	if t.CellVersions == "" {
		return
	}
	if c.Write != WriteChanges || len(c.Fields) > 0 || t.columns[t.VersionColumn].Type.kind() != schema.Int64 {
		c.fault(at, object, problem{"the records decide the operation and the column, and their timestamps can be any int64",
			"remove write and fields, and use a version_column of type int64"})
	}
	keys, cells := 0, map[string]bool{}
	for _, name := range t.names {
		key, _ := c.filledBy(name)
		added, cell := key == "add" || key == "constants", t.CellOf(t.columns[name].Column)
		switch cells[cell] = true; {
		case slices.Contains(t.PrimaryKey, name) && !added:
			keys++
		case slices.Contains(t.PrimaryKey, name):
		case added:
			c.fault(c.node(key).at, c.object(key),
				problem{"column " + name + " is not in the primary key, so only HBase's cells can fill it", ""})
		case cell != "" && !strings.Contains(cell, ":"):
			c.doubt(at, "warning: "+object, problem{"no record fills or deletes column " + name, `set its cell, such as "cf:` + name + `"`})
		}
	}
	if keys != 1 {
		c.fault(at, object, problem{fmt.Sprintf("got %d columns for the row key in the primary key of table %s, want 1", keys, t.Name), ""})
	}
	for _, path := range c.DropFields {
		if !strings.Contains(path, ":") || len(pathNames(path)) > 1 {
			c.fault(c.node("drop_fields").at, c.object("drop_fields"),
				problem{"got " + quote(path) + ", want a cell", `write family:qualifier, and a dot in it as \.`})
		}
	}
	for _, cell := range c.HBase.Text {
		if !cells[cell] {
			c.fault(c.node("hbase").at, c.object("hbase"),
				problem{"text: no column has the cell " + quote(cell), "list cells as family:qualifier"})
		}
	}
}
