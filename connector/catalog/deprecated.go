package catalog

// Names of earlier releases that were renamed or moved. See docs/internals/compatibility.md.

import (
	"nyala/offsets"
	"nyala/store/schema"
)

// Decision is the former name of SettingsVersion.
//
// Deprecated: use [SettingsVersion].
type Decision = SettingsVersion

// Change is the former name of ComingSettings.
//
// Deprecated: use [ComingSettings].
type Change = ComingSettings

// Decision is the former name of Connector.InForce.
//
// Deprecated: use [Connector.InForce].
func (c *Connector) Decision() SettingsVersion { return c.InForce() }

// Settled is the former name of Connector.OldestNeeded.
//
// Deprecated: use [Connector.OldestNeeded].
func (c *Connector) Settled(checkpoint func(offsets.Source) (int64, bool)) uint32 {
	return c.OldestNeeded(checkpoint)
}

// Decides is the former name of Snapshot.TabletsHolding.
//
// Deprecated: use [Snapshot.TabletsHolding].
func (s *Snapshot) Decides(table string) []TabletID { return s.TabletsHolding(table) }

// The former names of data formats.
//
// Deprecated: use [Snapshot.Supports].
const (
	FormatMerges  = 2
	FormatSleep   = 3
	FormatMembers = 4
	FormatRecords = 5
	FormatGuards  = 6
	FormatJobs    = 7
)

// NeedsFormatJobs reports whether a column needs data format 7.
//
// Deprecated: a node is not ready below that format.
func NeedsFormatJobs(s *schema.Schema) bool { return hasRichColumns(s) }

// Fence returns f, or its plain command below data format 7.
//
// Deprecated: propose f itself.
func (s *Snapshot) Fence(f Fenced) Command {
	if !s.Supports(featureFences) {
		return f.Command
	}
	return f
}
