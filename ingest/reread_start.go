package ingest

// Verification of the offsets at which sources started.

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
)

// checkStarts records how many offsets precede the start of each source, and extends Wanted to them
// if they should have been read. Releases before data format 6 also applied start_from to
// partitions that were added later, and did not record which those were.
//
// A partition counts as added later if its oldest record is newer than the connector, and newer
// than a record that the connector read from a partition with a lower number.
func (r *Rereader) checkStarts(ctx context.Context, starts kadm.ListedOffsets) error {
	admin := kadm.NewClient(r.client)
	oldest := map[string]kadm.ListedOffsets{} // by topic
	for i := range r.sources {
		source := &r.sources[i]
		first, ok := starts.Lookup(source.Topic, source.Source.Partition)
		if !ok || first.Err != nil || first.Offset >= source.Wanted.First {
			continue
		}
		source.Skipped = source.Wanted.First - first.Offset

		// Partition 0 is as old as its topic, so it cannot have been added.
		if source.Source.Partition == 0 {
			continue
		}

		// A list of start offsets has no timestamps, but a search from the time 0 has.
		var err error
		if oldest[source.Topic] == nil {
			if oldest[source.Topic], err = admin.ListOffsetsAfterMilli(ctx, 0, source.Topic); err != nil {
				return err
			}
		}
		written := oldest[source.Topic][source.Topic][source.Source.Partition].Timestamp
		if written <= r.options.Since.UnixMilli() {
			continue
		}

		// The entire topic may be newer than the connector, and then start_from was right. It was wrong
		// only if the connector has read records of a lower partition that are older than all of this one.
		later, err := admin.ListOffsetsAfterMilli(ctx, written, source.Topic)
		if err != nil {
			return err
		}
		wasReadBefore := func(other RereadSource) bool {
			partition := other.Source.Partition
			return other.Source.Topic == source.Source.Topic && partition < source.Source.Partition &&
				later[source.Topic][partition].Offset > max(other.Wanted.First, starts[source.Topic][partition].Offset)
		}
		if slices.ContainsFunc(r.options.Sources, wasReadBefore) {
			source.Wanted.First = first.Offset
			source.Skipped = 0
		}
	}
	return nil
}
