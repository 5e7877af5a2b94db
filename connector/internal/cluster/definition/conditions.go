package definition

// The checks of a connector's where that only a new or edited condition must pass.

import (
	"errors"
	"fmt"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest/transform"
	"nyala/store/schema"
	"nyala/store/where"
)

// checkConditions rejects a new condition that probably does not mean what it says. A condition that a
// connector already has gets at most a warning, because it must keep working.
func checkConditions(current, next *configs.Config, w catalog.Wanted, view *catalog.Snapshot) (warnings []string, no []configs.Rejection) {
	for _, k := range next.Connectors {
		table := slices.IndexFunc(w.Tables, func(t catalog.TableSpec) bool { return t.Name == k.Table })
		if k.Where == "" || table < 0 {
			continue
		}
		condition, tested, err := transform.BindWhere(k.Where, k.Table, w.Tables[table].Schema)
		if err != nil {
			continue // control.DecodingChecks reports it
		}
		path, isNew := []string{"connectors", k.Name, "where"}, !hasCondition(current, k, view)
		if doubt := doubtOf(condition, w, k.Name, tested); doubt != "" && isNew {
			no = append(no, reject(path, "change the condition", "the condition of connector %s is doubtful: %s", k.Name, doubt))
		} else if doubt != "" {
			warnings = append(warnings, fmt.Sprintf("the condition of connector %s is doubtful: %s", k.Name, doubt))
		}
	}
	return warnings, no
}

// doubtOf returns why a connector's condition may select other records than its author thinks, or "".
func doubtOf(condition *where.Condition, w catalog.Wanted, connector string, table *schema.Schema) string {
	if doubt, ok := errors.AsType[*where.Error](condition.Doubt()); ok {
		return fmt.Sprintf("%s: %s", doubt.Near, doubt.What)
	}
	for _, k := range w.Connectors {
		if k.Name != connector {
			continue
		}
		s, _ := control.ParseSettings(k.Settings) // this node has written the text
		if path := transform.DroppedPath(s.Options, table, condition); path != nil {
			return path.Name + " is always null, because drop_fields removes it first: " +
				"keep the field, or read it into a column of its own and test that"
		}
	}
	return ""
}

// hasCondition reports whether a connector already runs with its condition. The data of an early
// release has connectors, but no revision to compare with.
func hasCondition(current *configs.Config, k configs.Connector, view *catalog.Snapshot) bool {
	if view.Definition.Newest().Number == 0 {
		_, exists := view.Connector(k.Name)
		return exists
	}
	return slices.ContainsFunc(current.Connectors, func(c configs.Connector) bool { return c.Name == k.Name && c.Where == k.Where })
}
