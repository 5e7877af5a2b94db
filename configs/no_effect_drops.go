package configs

// Detection of drop_fields paths that would leave their field in the table.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
	"nyala/store/schema"
)

func (c *connectorSettings) ineffectiveDrops() (idle []ineffectiveSetting) {
	found, _ := yamldoc.List(c.Section, "drop_fields", c.parseFieldPath)
	for _, drop := range found {
		if s := c.checkDrop(drop.Value); s.why.Message != "" {
			s.at, s.object = drop.At, c.Object("drop_fields")
			idle = append(idle, s)
		}
	}
	return idle
}

// checkDrop explains why a path in drop_fields has no effect. The result is zero if it has one.
func (c *connectorSettings) checkDrop(drop string) ineffectiveSetting {
	dropped := pathNames(drop)
	idle := func(why, hint string) ineffectiveSetting {
		return ineffectiveSetting{why: yamldoc.Problem{Message: yamldoc.Quote(drop) + " has no effect: " + why, Hint: hint}}
	}
	var works, entered bool       // works: a column loses the field; entered: a column's path has the same first name
	var missed ineffectiveSetting // the column that was probably intended
	for _, column := range c.table.Columns {
		key, _ := c.filledBy(column.Name)
		path, ofValue := c.valuePath(column.Name)
		entered = entered || len(path) > 0 && path[0] == dropped[0]
		switch kind := column.Type.kind(); {
		case ofValue && c.startsWith(path, dropped),
			ofValue && c.startsWith(dropped, path) && (kind == schema.JSON || column.Type.parsed().Nested()):
			works = true
		case ofValue && c.startsWith(dropped, path) && (kind == schema.String || kind == schema.Binary):
			return idle(fmt.Sprintf("column %s is of type %s and keeps its entire value", column.Name, kind),
				"fields can be removed only from json and nested columns")
		case c.isDebezium() && len(path) > 1 && path[0] == "before" && c.startsWith(path[1:], dropped) && !c.dropsAll(path):
			why := fmt.Sprintf("column %s keeps the previous value of %s", column.Name, yamldoc.Quote(drop))
			return ineffectiveSetting{why: yamldoc.Problem{Message: why, Hint: "remove it from fields"}, harmless: true}
		case column.Name == drop && column.computedBy() != "":
			missed = ineffectiveSetting{why: yamldoc.Problemf("column %s keeps the value from its %s", column.Name, column.computedBy()).
				WithHint("drop_fields takes paths in the record, not columns")}
		case key != "" && column.Name == drop:
			missed = ineffectiveSetting{why: yamldoc.Problemf("column %s keeps the value from %s", column.Name, key).
				WithHint("drop_fields takes paths in the record, not columns")}
		case ofValue && len(path) > 0 && strings.EqualFold(strings.Join(path, "."), strings.Join(dropped, ".")):
			missed = ineffectiveSetting{
				why: yamldoc.Problemf("column %s keeps its field, whose name differs in case from %s", column.Name, yamldoc.Quote(drop)),
			}
		}
	}
	inRow, wrapped := c.withoutEnvelope(drop)
	switch {
	case wrapped && !works && !entered:
		return idle("paths are relative to the row", "write "+yamldoc.Quote(inRow))
	case works || (c.OnUnknownField != UnknownFieldIgnore || c.Rescue != "") && !c.format().Opaque && !c.positional():
		missed.harmless = true
		return missed
	case missed.why.Message != "":
		return missed
	}
	s := idle("no column reads this field", yamldoc.Suggest(drop, c.table.names))
	s.unneeded, s.harmless = true, !c.format().Opaque
	return s
}

// startsWith reports whether path has the prefix, comparing names as the connector's format does.
func (c *connectorSettings) startsWith(path, prefix []string) bool {
	return len(path) >= len(prefix) && slices.EqualFunc(path[:len(prefix)], prefix, func(a, b string) bool {
		return a == b || c.format().Delimited && len(prefix) == len(path) && strings.EqualFold(a, b)
	})
}

// dropsAll reports whether a path leads into a dropped field.
func (c *connectorSettings) dropsAll(path []string) bool {
	return slices.ContainsFunc(c.DropFields, func(drop string) bool { return c.startsWith(path, pathNames(drop)) })
}

// withoutEnvelope strips the prefix of an envelope that the connector unwraps automatically.
func (c *connectorSettings) withoutEnvelope(path string) (inRow string, wrapped bool) {
	inRow = path
	if c.CloudEvents {
		inRow = strings.TrimPrefix(inRow, "data.")
	}
	if c.Rows != "" {
		inRow, _ = c.fromElement(inRow)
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
	// A source table may have a column named payload, so the prefix is an envelope only if a column
	// name follows.
	if c.table.columns[payload] != nil {
		inRow = payload
	}
	return inRow, inRow != path
}
