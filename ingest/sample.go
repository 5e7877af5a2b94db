package ingest

// Sampling the last records of a topic, without a consumer group.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/ingest/internal/convert"
	"nyala/offsets"
)

// sampleBytesMax bounds the records of a sample.
const sampleBytesMax = 64 << 20

// ErrNoTopic is returned by TakeSample for a topic that does not exist.
var ErrNoTopic = errors.New("no topic")

// Sample holds a topic's metadata and some of its records.
type Sample struct {
	Topic      string
	Partitions int
	Compacted  bool            // also false if the topic's configuration is not readable
	Records    []decode.Record // committed records, ordered by partition and offset
}

// TakeSample reads the records at the last n offsets of a topic, spread evenly over its partitions.
func TakeSample(ctx context.Context, k Kafka, topic string, n int) (*Sample, error) {
	last := func(spans []offsets.Range) map[int32]offsets.Range { return lastOffsets(spans, int64(n)) }
	return takeSample(ctx, k, topic, sampleBytesMax, nil, last)
}

// takeSample reads the offsets that choose selects from each partition's range, up to most bytes. keep
// filters the records, and may be nil.
func takeSample(ctx context.Context, k Kafka, topic string, most int, keep func(key, value []byte) bool,
	choose func([]offsets.Range) map[int32]offsets.Range) (*Sample, error) {
	client, err := k.newClient(
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(fetchWait),
		kgo.FetchMaxBytes(4<<20), kgo.MaxConcurrentFetches(2), kgo.MaxDecompressBatchBytes(sampleBytesMax))
	if err != nil {
		return nil, fmt.Errorf("ingest: %w", err)
	}
	defer client.Close()
	s := &Sample{Topic: topic}
	spans, err := s.describe(ctx, kadm.NewClient(client))
	if err == nil {
		err = s.read(ctx, client, choose(spans), most, keep)
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, fmt.Errorf("ingest: Kafka at %s has %w %q", strings.Join(k.Brokers, ","), ErrNoTopic, topic)
	} else if err != nil {
		return nil, fmt.Errorf("ingest: topic %s cannot be read from %s: %w", topic, strings.Join(k.Brokers, ","), k.withRemedy(err))
	}
	slices.SortStableFunc(s.Records, func(a, b decode.Record) int { return int(a.Partition - b.Partition) })
	return s, nil
}

// describe reads the topic's configuration, and returns each partition's offset range.
func (s *Sample) describe(ctx context.Context, admin *kadm.Client) ([]offsets.Range, error) {
	starts, err := admin.ListStartOffsets(ctx, s.Topic)
	if err = errors.Join(err, starts.Error()); err != nil {
		return nil, err
	}
	ends, err := admin.ListCommittedOffsets(ctx, s.Topic)
	if err = errors.Join(err, ends.Error()); err != nil {
		return nil, err
	}
	s.Partitions = len(starts[s.Topic])
	var spans []offsets.Range
	for p := range int32(s.Partitions) {
		spans = append(spans, offsets.Range{First: starts[s.Topic][p].Offset, Next: ends[s.Topic][p].Offset})
	}
	if all, err := admin.DescribeTopicConfigs(ctx, s.Topic); err == nil && len(all) == 1 {
		s.Compacted = isCompacted(all[0])
	}
	return spans, nil
}

// lastOffsets distributes n offsets over the ends of the partitions. If one has too few, the others
// contribute more.
func lastOffsets(spans []offsets.Range, n int64) map[int32]offsets.Range {
	const atOnce = 2 // the last offset may be a transaction marker
	last := map[int32]offsets.Range{}
	for before := int64(0); n != before; {
		before = n
		for p, all := range spans {
			first := all.Next
			if taken, ok := last[int32(p)]; ok {
				first = taken.First
			}
			if more := min(atOnce, n, first-all.First); more > 0 {
				last[int32(p)] = offsets.Range{First: first - more, Next: all.Next}
				n -= more
			}
		}
	}
	return last
}

// read reads each partition to its end. If ctx expires first, it succeeds as long as it has some
// records.
func (s *Sample) read(ctx context.Context, client *kgo.Client, left map[int32]offsets.Range, most int,
	keep func(key, value []byte) bool) error {
	for p, span := range left {
		client.AddConsumePartitions(map[string]map[int32]kgo.Offset{s.Topic: {p: kgo.NewOffset().At(span.First)}})
	}
	for size := 0; len(left) > 0 && size < most; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); errors.Is(err, context.DeadlineExceeded) && len(s.Records) > 0 {
			break
		} else if err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			span, wanted := left[r.Partition]
			taken := wanted && r.Offset < span.Next && !r.Attrs.IsControl() && size < most
			if taken && (keep == nil || keep(r.Key, r.Value)) {
				s.Records = append(s.Records, copyOf(r))
				size += convert.KafkaBytes(r)
			}
			if wanted && r.Offset >= span.Next-1 {
				delete(left, r.Partition)
				client.PauseFetchPartitions(map[string][]int32{s.Topic: {r.Partition}})
			}
		}
	}
	return nil
}

// copyOf returns a copy of r that does not pin its fetch.
func copyOf(r *kgo.Record) decode.Record {
	out := decode.Record{
		Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(),
		Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value),
	}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, decode.Header{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
	}
	return out
}

// kafkaRecord is the inverse of copyOf. It shares the bytes.
func kafkaRecord(in *decode.Record) *kgo.Record {
	r := &kgo.Record{
		Topic: in.Topic, Partition: in.Partition, Offset: in.Offset, Timestamp: time.UnixMilli(in.Timestamp), Key: in.Key, Value: in.Value,
	}
	for _, h := range in.Headers {
		r.Headers = append(r.Headers, kgo.RecordHeader(h))
	}
	return r
}
