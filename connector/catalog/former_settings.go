package catalog

// The settings with which a connector has stored older records.

import "slices"

// FormerSettings are settings that a connector no longer has. Rows that they wrote may still exist, under
// keys that the active settings would not give their records. A rewind must know that (package reread).
type FormerSettings struct {
	Settings string `json:"settings"`
	Schema   uint32 `json:"schema"`
	// Since and Until are when they became active and were replaced. Since is 0 if that is unknown.
	Since Micros `json:"since,omitempty"`
	Until Micros `json:"until"`
	// Read has, for a few sources, the offsets that were first read with them.
	Read []Span `json:"read,omitempty"`
}

// Apply enforces these bounds of Connector.Former and of FormerSettings.Read, so they are part of the format.
const (
	formerSettingsKept = 16
	formerSpansKept    = 16
)

// formerAfterChange returns Former once the pending settings version is active, which starts at some positions.
func (c *Connector) formerAfterChange(now Micros, starts []Position) []FormerSettings {
	list := slices.Clone(c.Former)
	active := c.InForce()

	// An older data format has recorded only the last change.
	if len(list) == 0 && active.Replaced != "" && active.Replaced != active.Settings {
		list = appendFormer(list, FormerSettings{Settings: active.Replaced, Schema: active.Schema, Until: active.Since}, active.From)
	}
	if c.Coming.Settings != active.Settings {
		list = appendFormer(list, FormerSettings{Settings: active.Settings, Schema: active.Schema, Until: now}, starts)
	}

	// The first settings stay, because a mistake is most likely there.
	if len(list) > formerSettingsKept {
		list = slices.Delete(list, 1, 2)
	}
	return list
}

// appendFormer appends settings that applied from the end of the previous ones up to some positions.
func appendFormer(list []FormerSettings, f FormerSettings, ends []Position) []FormerSettings {
	var previous FormerSettings
	if len(list) > 0 {
		previous = list[len(list)-1]
	}
	f.Since = previous.Until
	for _, end := range ends[:min(len(ends), formerSpansKept)] {
		span := Span{Position: end, Limit: end.Next}
		if i := slices.IndexFunc(previous.Read, func(s Span) bool { return s.source("") == end.source("") }); i >= 0 {
			span.First = min(previous.Read[i].Next, end.Next)
		}
		f.Read = append(f.Read, span)
	}
	return append(list, f)
}
