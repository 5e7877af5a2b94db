package ingest

// Names of release 0.1.0 that were renamed or moved. See docs/internals/compatibility.md.

// Decision is the former name of SettingsVersion.
//
// Deprecated: use [SettingsVersion].
type Decision = SettingsVersion

// Decisions is the former name of SettingsVersions.
//
// Deprecated: use [SettingsVersions].
type Decisions = SettingsVersions

// ErrChanging is the former name of ErrSettingsChanging.
//
// Deprecated: use [ErrSettingsChanging].
var ErrChanging = ErrSettingsChanging
