package configs

// A table's version column, and what it demands of the table's connectors.

import (
	"slices"

	"nyala/configs/internal/yamldoc"
)

func (t *tableSettings) readVersionColumn() {
	name, object := yamldoc.Optional(t.Section, "version_column", "", anyText), t.Object("version_column")
	if name.Value == "" {
		return
	}
	switch c := t.column(name.Value, name.At, object); {
	case c == nil || c.Type.Kind == "":
	case !c.Type.kind().HoldsVersions():
		t.Report(name.At, object, yamldoc.Problemf("column %s is of type %s, want an integer or a timestamp", c.Name, c.Type))
	case slices.Contains(t.PrimaryKey, c.Name):
		t.Report(name.At, object, yamldoc.Problemf("column %s is in the primary key, so each version would be another row", c.Name).
			WithHint("remove it from primary_key to keep only the newest version"))
	default:
		t.VersionColumn = c.Name
	}
}

func (c *connectorSettings) checkVersions() {
	if c.table == nil || c.table.VersionColumn == "" {
		return
	}
	column := c.table.VersionColumn
	if c.Write == WriteInsert {
		c.Report(c.Node("write").At, c.Object("write"), yamldoc.Problemf(
			"got insert, which keeps the first record, but table %s keeps the highest %s", c.table.Name, column).
			WithHint("remove write: insert, or the table's version_column"))
	}
	if key, path := c.filledBy(column); key == "fields" && c.isDebezium() && slices.Equal(path, []string{"source", "pos"}) {
		c.warn(c.Node(key).At, "warning: "+c.Object(key), yamldoc.Problem{
			Message: "source.pos restarts with each binlog file, so newer changes would be ignored",
			Hint:    "use source.ts_ms as the version"})
	}
	if c.adds(column, AddOffset) {
		c.warn(c.Node("add").At, "warning: "+c.Object("add"), yamldoc.Problem{
			Message: "offsets of different partitions and topics are not comparable, so newer records may be ignored",
			Hint:    "use timestamp as the version, unless each key stays in one partition"})
	}
}
