package ingest

// Extending a sample with older records, and where the topics start.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"nyala/ingest/decode"
	"nyala/offsets"
)

// Extend adds the older records that keep selects. from returns the offset at which to start in a
// partition, given those that precede the sample. complete is false if it ran out of time or space.
func (s *Sample) Extend(ctx context.Context, k Kafka, from func(partition int32, older offsets.Range) int64,
	keep func(key, value []byte) bool) (complete bool, _ error) {
	reading, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	left := map[int32]offsets.Range{} // takeSample removes each partition that it has finished
	older, err := takeSample(reading, k, s.Topic, sampleBytesMax, keep, func(spans []offsets.Range) map[int32]offsets.Range {
		for p, span := range spans {
			if i := slices.IndexFunc(s.Records, func(r decode.Record) bool { return int(r.Partition) == p }); i >= 0 {
				span.Next = s.Records[i].Offset
			}
			span.First = max(span.First, from(int32(p), span))
			if span.First < span.Next {
				left[int32(p)] = span
			}
		}
		return left
	})
	if errors.Is(err, context.DeadlineExceeded) {
		return false, ctx.Err()
	} else if err != nil {
		return false, err
	}
	s.Records = append(older.Records, s.Records...)
	slices.SortStableFunc(s.Records, func(a, b decode.Record) int { return int(a.Partition - b.Partition) })
	return len(left) == 0, nil
}

// Starts returns the first offset that Kafka has in each partition of the selected topics.
func (k Kafka) Starts(ctx context.Context, selected func(topic string) bool) (map[offsets.Source]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	client, err := k.newClient()
	if err != nil {
		return nil, fmt.Errorf("ingest: %w", err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	all, err := admin.ListTopics(ctx)
	var listed kadm.ListedOffsets
	if names := slices.DeleteFunc(all.Names(), func(name string) bool { return !selected(name) }); err == nil && len(names) > 0 {
		listed, err = admin.ListStartOffsets(ctx, names...)
	}
	if err = cmp.Or(err, listed.Error()); err != nil {
		return nil, fmt.Errorf("ingest: the topics' first offsets cannot be listed: %w", k.withRemedy(err))
	}
	starts := map[offsets.Source]int64{}
	listed.Each(func(l kadm.ListedOffset) {
		starts[offsets.Source{Topic: offsets.TopicID(all[l.Topic].ID), Partition: l.Partition}] = l.Offset
	})
	return starts, nil
}
