package control

// Settings that wait until every node supports the catalog format that they need.

import (
	"encoding/json"
	"fmt"
	"slices"

	"nyala/connector/catalog"
)

// withKnownSettings drops the commands whose settings need a newer catalog format, and returns the
// reasons.
func withKnownSettings(commands []catalog.Command, format int) (known []catalog.Command, errs []error) {
	if format >= catalog.FormatGuards {
		return commands, nil
	}
	waits := func(c catalog.ChangeSettings) bool {
		var s settings
		if json.Unmarshal([]byte(c.Settings), &s) == nil && !s.needsGuards() {
			return false
		}
		errs = append(errs, fmt.Errorf("connector: the settings of %s wait until every node is up with the upgraded nyala", c.Connector))
		return true
	}
	known = slices.DeleteFunc(commands, func(c catalog.Command) bool {
		switch c := c.(type) {
		case catalog.SetConnector:
			return waits(catalog.ChangeSettings{Connector: c.Name, Settings: c.Settings})
		case catalog.ChangeSettings:
			return waits(c)
		case catalog.ChangeTable:
			return slices.ContainsFunc(c.Connectors, waits)
		}
		return false
	})
	return known, errs
}
