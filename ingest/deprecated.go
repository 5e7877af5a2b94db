package ingest

// Released names that were renamed, moved or replaced. See docs/internals/compatibility.md.

import (
	"context"
	"slices"

	"nyala/internal/codes"
	"nyala/store/batch"
)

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

// KeysByTablet is like AllKeysByTablet, but omits the keys that the claims delete.
//
// Deprecated: use [ClaimWriter.AllKeysByTablet].
func (w *ClaimWriter) KeysByTablet(ctx context.Context, table string, claims []Claim) (map[uint64][]ClaimedKey, error) {
	byTablet, err := w.AllKeysByTablet(ctx, table, claims)
	for tablet, keys := range byTablet {
		byTablet[tablet] = slices.DeleteFunc(keys, func(k ClaimedKey) bool { return k.Op == batch.Delete })
		if len(byTablet[tablet]) == 0 {
			delete(byTablet, tablet)
		}
	}
	return byTablet, err
}
