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
		s := &r.sources[i]
		first, ok := starts.Lookup(s.Topic, s.Source.Partition)
		if !ok || first.Err != nil || first.Offset >= s.Wanted.First {
			continue
		}
		s.Skipped = s.Wanted.First - first.Offset
		if s.Source.Partition == 0 {
			continue
		}
		var err error
		if oldest[s.Topic] == nil {
			if oldest[s.Topic], err = admin.ListOffsetsAfterMilli(ctx, 0, s.Topic); err != nil {
				return err
			}
		}
		written := oldest[s.Topic][s.Topic][s.Source.Partition].Timestamp
		if written <= r.options.Since.UnixMilli() {
			continue
		}
		later, err := admin.ListOffsetsAfterMilli(ctx, written, s.Topic)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(r.options.Sources, func(o RereadSource) bool {
			p := o.Source.Partition
			return o.Source.Topic == s.Source.Topic && p < s.Source.Partition &&
				later[s.Topic][p].Offset > max(o.Wanted.First, starts[s.Topic][p].Offset)
		}) {
			s.Wanted.First, s.Skipped = first.Offset, 0
		}
	}
	return nil
}
