package configs

// What rescue demands of its column and of a connector's format.

import (
	"fmt"

	"nyala/configs/internal/yamldoc"
	"nyala/store/schema"
)

// checkRescue must run after the fields and the added and constant columns are read.
func (c *connectorSettings) checkRescue() {
	if c.Rescue == "" {
		return
	}
	at, object := c.Node("rescue").At, c.Object("rescue")
	definition := fmt.Sprintf("define it as {name: %s, type: json, nullable: true}", c.Rescue)
	switch column := c.column(c.Rescue, at, "rescue"); {
	case c.Format == FormatRaw:
		c.Report(at, object, yamldoc.Problem{Message: "a raw value has no fields to rescue", Hint: "remove it, or set another format"})
	case column == nil:
	case column.Type.kind() != schema.JSON:
		c.Report(at, object, yamldoc.Problemf("column %s is of type %s, want json", c.Rescue, column.Type).WithHint(definition))
	case !column.Nullable || column.Default != nil:
		c.Report(at, object, yamldoc.Problemf("column %s must be null in a row without rescued values", c.Rescue).WithHint(definition))
	default:
		if key, _ := c.filledBy(c.Rescue); key != "rescue" {
			c.Report(at, object, yamldoc.Problemf("column %s is already in %s", c.Rescue, key).
				WithHint("a column can have only one source"))
		}
	}
}
