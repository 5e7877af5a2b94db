package configs

// What write: merge demands of a connector's format and table.

import (
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

func (c *connectorSettings) checkMerge() {
	if c.Write != WriteMerge {
		return
	}
	at, object := c.Node("write").At, c.Object("write")
	const formats = "merge works with json, json-schema, avro, and csv with names"
	switch {
	case c.Format == FormatProtobuf:
		c.Report(at, object, yamldoc.Problem{Message: "got merge, but protobuf cannot distinguish an absent field from null or zero",
			Hint: formats})
	case c.Format == FormatRaw:
		c.Report(at, object, yamldoc.Problem{Message: "got merge, but a raw value has no fields that could be absent", Hint: formats})
	case c.positional():
		c.Report(at, object, yamldoc.Problem{Message: "got merge, but a line without names cannot leave a field out",
			Hint: "set csv.header or csv.names"})
	case c.table != nil:
		required := slices.DeleteFunc(slices.Clone(c.table.names), func(name string) bool {
			column := c.table.columns[name]
			_, ofValue := c.valuePath(name)
			return !ofValue || column.Nullable || column.Default != nil || name == c.table.VersionColumn ||
				slices.Contains(c.table.PrimaryKey, name)
		})
		if len(required) > 0 {
			c.warn(at, "warning: "+object, yamldoc.Problemf(
				"a record without %s is a bad record even with merge, because its row may be new",
				strings.Join(required, " or ")).
				WithHint("add nullable: true or a default to each column that records may omit"))
		}
	}
}
