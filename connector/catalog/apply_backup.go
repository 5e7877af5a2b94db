package catalog

// What a backup takes from the catalog, and its hold on direct writes.

import (
	"encoding/base64"
	"slices"
	"time"

	"nyala/offsets"
	"nyala/store"
)

// SavedState is the catalog's part of a backup. Tables and tablets are sorted by id.
type SavedState struct {
	Tables     []Table           `json:"tables"`
	Tablets    []SavedTablet     `json:"tablets"`
	Connectors []SavedConnector  `json:"connectors"`
	Purged     map[string]Micros `json:"purged,omitempty"` // the last purge, by table
	// Exports has the records of each table's exports, by the table's name.
	Exports map[string][]Export `json:"exports,omitempty"`
}

// SavedTablet is a tablet with its content.
type SavedTablet struct {
	Tablet
	Image store.Image `json:"image"`
}

// SavedConnector is a connector with its checkpoints.
type SavedConnector struct {
	Connector
	Read []Span `json:"read"` // First is -1 if the source's start is unknown
	// Marks has the mark of each checkpoint in Read, or is nil if none has one.
	Marks []offsets.Mark `json:"marks,omitempty"`
}

// Saved returns the view, and its connectors with the checkpoints of the same moment. Each record
// below those is therefore in one of the view's tablets.
func (c *Catalog) Saved() (view *Snapshot, connectors []SavedConnector) {
	c.mu.Lock()
	view, checkpoints := c.view.Load(), c.mu.checkpoints.Clone()
	c.mu.Unlock()
	return view, savedConnectors(view, checkpoints)
}

func savedConnectors(view *Snapshot, checkpoints *offsets.Checkpoints) (connectors []SavedConnector) {
	for _, k := range view.Connectors {
		saved := SavedConnector{Connector: *k}
		for _, p := range positionsOf(checkpoints, k.Name) {
			first, known := checkpoints.Begun(p.source(k.Name))
			if !known {
				first = -1
			}
			saved.Read = append(saved.Read, Span{p, first, p.Next})
			saved.Marks = append(saved.Marks, checkpoints.Mark(p.source(k.Name)))
		}
		if !slices.ContainsFunc(saved.Marks, func(m offsets.Mark) bool { return m != offsets.Mark{} }) {
			saved.Marks = nil
		}
		connectors = append(connectors, saved)
	}
	return connectors
}

// Mark returns the mark of the i-th checkpoint in Read.
func (k *SavedConnector) Mark(i int) offsets.Mark {
	if i < len(k.Marks) {
		return k.Marks[i]
	}
	return offsets.Mark{}
}

// ReplaceSecrets replaces the secrets in all settings versions. If replace returns "", that version
// and the earlier ones of its run are forgotten.
func (k *SavedConnector) ReplaceSecrets(replace func(secret string) string) {
	in := func(settings string) string {
		isKnown := true
		settings = replaceSecrets(settings, func(encoded string) string {
			secret, _ := base64.StdEncoding.DecodeString(encoded) // encoding/json wrote it
			next := replace(string(secret))
			isKnown = isKnown && next != ""
			return base64.StdEncoding.EncodeToString([]byte(next))
		})
		if !isKnown {
			return ""
		}
		return settings
	}
	all := func(versions []SettingsVersion) (kept []SettingsVersion) {
		for _, v := range versions {
			v.Settings, v.Replaced = in(v.Settings), in(v.Replaced)
			kept = append(kept, v)
			if v.Settings == "" {
				kept = nil
			}
		}
		return kept
	}
	k.Versions, k.Ended = all(k.Versions), slices.Clone(k.Ended)
	for i := range k.Ended {
		k.Ended[i].Versions = all(k.Ended[i].Versions)
	}
}

// HoldWrites makes BeginWrite wait for a time, so that a backup finds a moment without direct
// writes. A time of 0 ends the hold.
type HoldWrites struct {
	For time.Duration `json:"for"`
}

// Kind implements Command.
func (HoldWrites) Kind() Kind { return KindHoldWrites }

func (cmd HoldWrites) apply(c *change) Result {
	c.edit().WritesHeld = c.now + Micros(cmd.For.Microseconds())
	return c.done()
}
