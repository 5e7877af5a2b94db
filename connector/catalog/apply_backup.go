package catalog

// What a backup takes from the catalog, and its hold on direct writes.

import (
	"encoding/base64"
	"slices"
	"time"

	"nyala/offsets"
	"nyala/store"
)

// SavedState is the catalog's part of a backup: all that a restore needs to recreate the tables and
// their connectors (apply_restore.go). Tables and tablets are sorted by id.
type SavedState struct {
	Tables     []Table           `json:"tables"`
	Tablets    []SavedTablet     `json:"tablets"`
	Connectors []SavedConnector  `json:"connectors"`
	Purged     map[string]Micros `json:"purged,omitempty"` // the time of each table's last purge, by its name
	// Exports has the records of each table's exports, by the table's name.
	Exports map[string][]Export `json:"exports,omitempty"`
}

// SavedTablet is a tablet with the list of its files in the backup.
type SavedTablet struct {
	Tablet
	Image store.Image `json:"image"`
}

// SavedConnector is a connector with its checkpoints.
type SavedConnector struct {
	Connector
	// Read has a span for each source. First is the offset at which the source started, or -1 if
	// that is unknown, and Next is its checkpoint. Ingestion continues during a backup, so the
	// saved tablets may also have records from Next up to Limit.
	Read []Span `json:"read"`
	// Marks has the mark of each checkpoint in Read, which identifies the records before it even if
	// Kafka gives them other offsets. It is nil if no checkpoint has a mark.
	Marks []offsets.Mark `json:"marks,omitempty"`
}

// Saved returns the view, and its connectors with their checkpoints, for a backup. Both are of the
// same moment, so each record below the checkpoints is in one of the view's tablets. Later
// checkpoints could have passed the records of a range that the view lacks, and the backup would
// miss those.
func (c *Catalog) Saved() (view *Snapshot, connectors []SavedConnector) {
	c.mu.Lock()
	view = c.view.Load()
	checkpoints := c.mu.checkpoints.Clone()
	c.mu.Unlock()
	return view, savedConnectors(view, checkpoints)
}

// savedConnectors pairs each connector with its checkpoints. Each Limit is the checkpoint itself,
// until the backup knows how far its tablets are ahead.
func savedConnectors(view *Snapshot, checkpoints *offsets.Checkpoints) (connectors []SavedConnector) {
	for _, connector := range view.Connectors {
		saved := SavedConnector{Connector: *connector}
		for _, checkpoint := range positionsOf(checkpoints, connector.Name) {
			source := checkpoint.source(connector.Name)
			first, known := checkpoints.Begun(source)
			if !known {
				first = -1
			}
			saved.Read = append(saved.Read, Span{Position: checkpoint, First: first, Limit: checkpoint.Next})
			saved.Marks = append(saved.Marks, checkpoints.Mark(source))
		}

		// A restore demands featurePositions for any list of marks, even if all of them are empty.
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

// ReplaceSecrets replaces the hash secrets in all settings versions of the connector. A backup must
// not contain them, so it replaces each with a fingerprint. A restore replaces each fingerprint
// with the secret again.
//
// replace returns "" for a secret that it does not know. The version with that secret is then
// forgotten, and so are the earlier versions of its run.
func (k *SavedConnector) ReplaceSecrets(replace func(secret string) string) {
	k.Versions = replaceSecretsOfRun(k.Versions, replace)

	// The ended runs may be shared with a view, which must not change.
	k.Ended = slices.Clone(k.Ended)
	for i := range k.Ended {
		k.Ended[i].Versions = replaceSecretsOfRun(k.Ended[i].Versions, replace)
	}
}

// replaceSecretsOfRun is ReplaceSecrets for the versions of one run. It returns a copy.
func replaceSecretsOfRun(versions []SettingsVersion, replace func(secret string) string) (kept []SettingsVersion) {
	for _, version := range versions {
		version.Settings = replaceKnownSecrets(version.Settings, replace)
		version.Replaced = replaceKnownSecrets(version.Replaced, replace)

		// A version applies up to the start of the next in the list. If only this one were left
		// out, its predecessor would seem to apply to its records.
		if version.Settings == "" {
			kept = nil
			continue
		}
		kept = append(kept, version)
	}
	return kept
}

// replaceKnownSecrets returns the settings with their secrets replaced, or "" if replace does not
// know one of them.
func replaceKnownSecrets(settings string, replace func(secret string) string) string {
	allKnown := true
	settings = replaceSecrets(settings, func(encoded string) string {
		secret, _ := base64.StdEncoding.DecodeString(encoded) // encoding/json wrote it
		replacement := replace(string(secret))
		allKnown = allKnown && replacement != ""
		return base64.StdEncoding.EncodeToString([]byte(replacement))
	})
	if !allKnown {
		return ""
	}
	return settings
}

// HoldWrites keeps new direct writes from beginning, so that a backup finds a moment without any.
// BeginWrite is rejected with NotReady until the duration has passed, so the hold also ends if the
// backup fails. A duration of 0 ends it at once.
type HoldWrites struct {
	For time.Duration `json:"for"`
}

// Kind implements Command.
func (HoldWrites) Kind() Kind { return KindHoldWrites }

func (cmd HoldWrites) apply(c *change) Result {
	c.edit().WritesHeld = c.now + Micros(cmd.For.Microseconds())
	return c.done()
}
