package configs

// What rescue demands of its column and of a connector's format.

import (
	"fmt"

	"nyala/store/schema"
)

// checkRescue must run after the fields and the added and constant columns are read.
func (c *connectorSettings) checkRescue() {
	if c.Rescue == "" {
		return
	}
	at, object := c.node("rescue").at, c.object("rescue")
	definition := fmt.Sprintf("define it as {name: %s, type: json, nullable: true}", c.Rescue)
	switch column := c.column(c.Rescue, at, "rescue"); {
	case c.Format == FormatRaw:
		c.fault(at, object, problem{"a raw value has no fields to rescue", "remove it, or set another format"})
	case column == nil:
	case column.Type.kind() != schema.JSON:
		c.fault(at, object, problem{fmt.Sprintf("column %s is of type %s, want json", c.Rescue, column.Type), definition})
	case !column.Nullable || column.Default != nil:
		c.fault(at, object, problem{fmt.Sprintf("column %s must be null in a row without rescued values", c.Rescue), definition})
	default:
		if key, _ := c.filledBy(c.Rescue); key != "rescue" {
			c.fault(at, object, problem{fmt.Sprintf("column %s is already in %s", c.Rescue, key), "a column can have only one source"})
		}
	}
}
