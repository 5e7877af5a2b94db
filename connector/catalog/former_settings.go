package catalog

// The settings with which a connector has stored older records.

import "slices"

// FormerSettings are settings that a connector no longer has. Rows that they wrote may still exist, under
// keys that the active settings would not give their records. A rewind must know that (package reread).
type FormerSettings struct {
	Settings string `json:"settings"`
	Schema   uint32 `json:"schema"`
	Until    Micros `json:"until"` // when they were last replaced
}

// formerSettingsKept bounds Connector.Former. Apply enforces it, so it is part of the format.
const formerSettingsKept = 16

// formerAfterChange returns Former once the pending settings version is active.
func (c *Connector) formerAfterChange(now Micros) []FormerSettings {
	list, active := slices.Clone(c.Former), c.InForce()

	// An older data format has recorded only the last change.
	if len(list) == 0 && active.Replaced != "" && active.Replaced != active.Settings {
		list = append(list, FormerSettings{active.Replaced, active.Schema, active.Since})
	}
	if c.Coming.Settings != active.Settings {
		list = slices.DeleteFunc(list, func(f FormerSettings) bool { return f.Settings == active.Settings })
		list = append(list, FormerSettings{active.Settings, active.Schema, now})
	}

	// The first settings stay, because a mistake is most likely there.
	if len(list) > formerSettingsKept {
		list = slices.Delete(list, 1, 2)
	}
	return list
}
