package configs

// Paths of drop_fields that would leave their field in the table.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/store/schema"
)

func (c *connectorSettings) idleDrops() (idle []idleSetting) {
	found, _ := list(c.section, "drop_fields", parsePath)
	for _, drop := range found {
		if s := c.judgeDrop(drop.value); s.why.message != "" {
			s.at, s.object = drop.at, c.object("drop_fields")
			idle = append(idle, s)
		}
	}
	return idle
}

// judgeDrop says why a path of drop_fields is idle. The result is zero if it is not.
func (c *connectorSettings) judgeDrop(drop string) idleSetting {
	dropped := pathNames(drop)
	idle := func(why, hint string) idleSetting {
		return idleSetting{why: problem{quote(drop) + " has no effect: " + why, hint}}
	}
	var works, entered bool // a column loses the field; a path of a column starts as the drop does
	var missed idleSetting  // the column that was probably meant
	for _, column := range c.table.Columns {
		key, _ := c.filledBy(column.Name)
		path, ofValue := c.valuePath(column.Name)
		entered = entered || len(path) > 0 && path[0] == dropped[0]
		switch kind := column.Type.kind(); {
		case ofValue && (c.startsWith(path, dropped) || c.startsWith(dropped, path) && kind == schema.JSON):
			works = true
		case ofValue && c.startsWith(dropped, path) && (kind == schema.String || kind == schema.Binary):
			return idle(fmt.Sprintf("column %s is of type %s, and keeps all of its value", column.Name, kind),
				"fields are cut out of json columns only")
		case c.isDebezium() && len(path) > 1 && path[0] == "before" && c.startsWith(path[1:], dropped) && !c.dropsAll(path):
			why := fmt.Sprintf("column %s keeps the former value of %s", column.Name, quote(drop))
			return idleSetting{why: problem{why, "take it out of fields"}, harmless: true}
		case key != "" && column.Name == drop:
			missed = idleSetting{why: problem{fmt.Sprintf("column %s keeps what %s gives it", column.Name, key),
				"drop_fields takes paths in the record, not columns"}}
		case ofValue && len(path) > 0 && strings.EqualFold(strings.Join(path, "."), strings.Join(dropped, ".")):
			missed = idle(fmt.Sprintf("column %s takes a field whose name differs in letter case", column.Name), "")
		}
	}
	inRow, wrapped := c.withoutEnvelope(drop)
	switch {
	case wrapped && !works && !entered:
		return idle("paths start within the row", "write "+quote(inRow))
	case works || c.OnUnknownField != UnknownFieldIgnore && c.Format != FormatRaw && !c.positional():
		missed.harmless = true
		return missed
	case missed.why.message != "":
		return missed
	}
	s := idle("no column takes this field", suggest(drop, c.table.names))
	s.unneeded, s.harmless = true, c.Format != FormatRaw
	return s
}

// startsWith compares paths as the connector's format compares names.
func (c *connectorSettings) startsWith(path, prefix []string) bool {
	return len(path) >= len(prefix) && slices.EqualFunc(path[:len(prefix)], prefix, func(a, b string) bool {
		return a == b || c.Format == FormatCSV && len(prefix) == len(path) && strings.EqualFold(a, b)
	})
}

// dropsAll reports whether a path leads into a dropped field.
func (c *connectorSettings) dropsAll(path []string) bool {
	return slices.ContainsFunc(c.DropFields, func(drop string) bool { return c.startsWith(path, pathNames(drop)) })
}

// withoutEnvelope removes from a path the names of an envelope that the connector opens by itself.
func (c *connectorSettings) withoutEnvelope(path string) (inRow string, wrapped bool) {
	inRow = path
	if c.CloudEvents {
		inRow = strings.TrimPrefix(inRow, "data.")
	}
	if !c.isDebezium() {
		return inRow, inRow != path
	}
	payload := strings.TrimPrefix(inRow, "payload.")
	for _, part := range []string{"after.", "before."} {
		if rest, ok := strings.CutPrefix(payload, part); ok {
			return rest, true
		}
	}
	// A source's table may have a column payload, so this is an envelope only around a column.
	if c.table.columns[payload] != nil {
		inRow = payload
	}
	return inRow, inRow != path
}
