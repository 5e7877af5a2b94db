package catalog

// Names of release 0.1.0 that were renamed or moved. See docs/internals/compatibility.md.

import "nyala/offsets"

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
