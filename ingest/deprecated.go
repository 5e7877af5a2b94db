package ingest

// Names of release 0.1.0 that were renamed or moved. See docs/internals/compatibility.md.

import "nyala/internal/codes"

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

// BadRecordOffset returns the offset in the reason of a partition that has stopped at a bad record.
//
// Deprecated: use PartitionStatus.Code and BadOffset.
func BadRecordOffset(reason string) (offset int64, ok bool) {
	code, offset := codes.OfReleasedPartition(reason)
	return offset, code == codes.BadRecord
}
