package control

// Settings that wait until every node knows catalog.FormatRecords.

import (
	"encoding/json"
	"fmt"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
)

// needsRecords tells whether a node that does not know catalog.FormatRecords would refuse the
// settings, or misread them: it takes every format for JSON.
func (s *settings) needsRecords() bool {
	added, err := json.Marshal(s.recordSettings)
	return err != nil || string(added) != "{}" || s.Format != "" && s.Format != configs.FormatJSON ||
		!slices.Contains([]configs.OnUnknownField{"", configs.UnknownFieldIgnore, configs.UnknownFieldDeadLetter}, s.OnUnknownField)
}

// withKnownSettings drops the commands whose settings a catalog of the format must not hold, and
// says why.
func withKnownSettings(commands []catalog.Command, format int) (known []catalog.Command, errs []error) {
	if format >= catalog.FormatRecords {
		return commands, nil
	}
	waits := func(c catalog.ChangeSettings) bool {
		var s settings
		if json.Unmarshal([]byte(c.Settings), &s) == nil && !s.needsRecords() {
			return false
		}
		errs = append(errs, fmt.Errorf("connector: the settings of %s wait until every node is up with this version of nyala", c.Connector))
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
