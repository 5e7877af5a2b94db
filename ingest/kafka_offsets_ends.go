package ingest

// The ends of the logs of many connectors, listed every few seconds over the same connections.

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/ingest/internal/kafka"
	"nyala/offsets"
)

// Lister lists the partitions of topics, without joining a group. It never uses cached metadata to
// find them, so a listing has all that existed when its call began.
type Lister struct{ client *kgo.Client }

// NewLister returns a Lister, which the caller must close.
func (k Kafka) NewLister(ctx context.Context) (*Lister, error) {
	client, err := k.newClient(kgo.WithContext(ctx))
	if err != nil {
		return nil, fmt.Errorf("ingest: %w", err)
	}
	return &Lister{client: client}, nil
}

// Close closes the connections.
func (l *Lister) Close() { l.client.Close() }

// Listing is what Kafka has for some connectors.
type Listing struct {
	Kafka      string // the id of the Kafka cluster; empty if its brokers report none
	Described  int    // how many partitions Kafka had to describe, which is the cost of the listing
	Connectors map[string]ListedTopics
}

// ListedTopics is what Kafka has for one subscription.
type ListedTopics struct {
	Logs    []Log    // sorted by topic and number; Next is the high watermark, and First is not set
	Missing []string // the named topics that do not exist
	Err     error    // why Logs is incomplete
}

// Ends lists the partitions of each subscription with their ends. It ignores Subscription.Kafka.
func (l *Lister) Ends(ctx context.Context, connectors map[string]Subscription) (Listing, error) {
	out := Listing{Connectors: map[string]ListedTopics{}}
	names, err := l.resolve(ctx, connectors, &out)
	if err != nil {
		return out, err
	}
	topics, err := l.describe(ctx, slices.Concat(slices.Collect(maps.Values(names))...), &out)
	if err != nil {
		return out, err
	}

	for connector, s := range connectors {
		listed := partitionsOf(connector, names[connector], topics)
		if s.TopicsRegex != "" { // a pattern does not miss a topic that was deleted
			listed.Missing = nil
		}
		out.Connectors[connector] = listed
	}
	l.setOffsets(ctx, out, kafka.TimeOfEnd, func(p *Log, end int64) { p.Next = end })
	return out, nil
}

// resolve returns the sorted names of each connector's topics.
func (l *Lister) resolve(ctx context.Context, connectors map[string]Subscription, out *Listing) (map[string][]string, error) {
	var existing map[string]kmsg.MetadataResponseTopic
	names := map[string][]string{}
	for connector, s := range connectors {
		selected := s.Topics
		if s.TopicsRegex != "" {
			if existing == nil {
				var err error
				if existing, err = l.request(ctx, kmsg.NewPtrMetadataRequest(), out); err != nil {
					return nil, err
				}
			}
			matches := s.TopicsRegex.Matcher()
			selected = slices.DeleteFunc(slices.AppendSeq(slices.Clone(s.Known), maps.Keys(existing)), func(name string) bool {
				return existing[name].IsInternal || !matches(name)
			})
		}
		names[connector] = slices.Compact(slices.Sorted(slices.Values(selected)))
	}
	return names, nil
}

// describe requests topics by name, because a list of all topics omits those that are denied.
func (l *Lister) describe(ctx context.Context, names []string, out *Listing) (map[string]kmsg.MetadataResponseTopic, error) {
	req := kafka.MetadataRequest(slices.Compact(slices.Sorted(slices.Values(names))))
	if req.Topics == nil {
		req.Topics = []kmsg.MetadataRequestTopic{} // nil would mean all topics
	}
	return l.request(ctx, req, out)
}

// request returns the topics of a metadata response by name, and records the rest in out.
func (l *Lister) request(ctx context.Context, req *kmsg.MetadataRequest, out *Listing) (map[string]kmsg.MetadataResponseTopic, error) {
	resp, err := req.RequestWith(ctx, l.client)
	if err != nil {
		return nil, fmt.Errorf("ingest: topics: %w", err)
	}
	if resp.ClusterID != nil {
		out.Kafka = *resp.ClusterID
	}
	topics := map[string]kmsg.MetadataResponseTopic{}
	for _, t := range resp.Topics {
		if t.Topic != nil {
			topics[*t.Topic] = t
			out.Described += len(t.Partitions)
		}
	}
	return topics, nil
}

// partitionsOf returns the logs of a connector's topics, without their offsets.
func partitionsOf(connector string, names []string, topics map[string]kmsg.MetadataResponseTopic) (out ListedTopics) {
	for _, name := range names {
		t, described := topics[name]
		if t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			out.Missing = append(out.Missing, name)
			continue
		}
		if !described || t.ErrorCode != 0 {
			return ListedTopics{Err: fmt.Errorf("ingest: topic %s: %w", name, kafka.OrMissing(kerr.ErrorForCode(t.ErrorCode)))}
		}
		for partition := range int32(len(t.Partitions)) {
			source := offsets.Source{Connector: connector, Topic: t.TopicID, Partition: partition}
			out.Logs = append(out.Logs, Log{Source: source, Topic: name})
		}
	}
	return out
}

// setOffsets passes the offset at a special timestamp to set, for each log of a listing. A connector
// for which one is unknown gets an error, and does not affect the others.
func (l *Lister) setOffsets(ctx context.Context, listing Listing, timestamp int64, set func(*Log, int64)) {
	// Connectors may share a partition, which is requested only once.
	wanted := map[topicPartition]bool{}
	for _, listed := range listing.Connectors {
		for _, p := range listed.Logs {
			wanted[topicPartition{p.Topic, p.Source.Partition}] = true
		}
	}
	if len(wanted) == 0 {
		return
	}

	// Each leader responds for its own partitions, so one that is down fails only those.
	found := map[topicPartition]int64{}
	var failure error
	for _, shard := range l.client.RequestSharded(ctx, offsetsRequest(maps.Keys(wanted), timestamp, readUncommitted)) {
		if shard.Err != nil {
			failure = shard.Err
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 {
					failure = kerr.ErrorForCode(p.ErrorCode)
				} else if p.Offset >= 0 {
					found[topicPartition{t.Topic, p.Partition}] = p.Offset
				}
			}
		}
	}

	// A partial list would pass for all of a connector's logs, so the error replaces it.
	for connector, listed := range listing.Connectors {
		for i, p := range listed.Logs {
			offset, ok := found[topicPartition{p.Topic, p.Source.Partition}]
			if !ok {
				err := fmt.Errorf("ingest: offsets of %s/%d: %w", p.Topic, p.Source.Partition, kafka.OrMissing(failure))
				listing.Connectors[connector] = ListedTopics{Err: err}
				break
			}
			set(&listed.Logs[i], offset)
		}
	}
}

// EpochEnds returns the offset at which a leader epoch ends, for each of some logs. A log is missing
// from the result if its broker does not say.
func (l *Lister) EpochEnds(ctx context.Context, epochs map[Log]int32) map[Log]int64 {
	if len(epochs) == 0 {
		return nil
	}
	var req kadm.OffsetForLeaderEpochRequest
	for log, epoch := range epochs { // of two connectors in different epochs of a partition, one is left out
		req.Add(log.Topic, log.Source.Partition, epoch)
	}
	found, _ := kadm.NewClient(l.client).OffsetForLeaderEpoch(ctx, req) // a failure leaves partitions out

	results := map[Log]int64{}
	for log, epoch := range epochs {
		end, ok := found[log.Topic][log.Source.Partition]
		if ok && end.Err == nil && end.EndOffset >= 0 && req[log.Topic][log.Source.Partition] == epoch {
			results[log] = end.EndOffset
		}
	}
	return results
}

// Obstacle is what a consumer of committed records meets next in a log: at Offset, a Record, an open
// Transaction, or neither.
type Obstacle = kafka.Obstacle

// Inspect finds out why a consumer does not advance from the start of a log's range to its end.
func (l *Lister) Inspect(ctx context.Context, log Log) (Obstacle, error) {
	return kafka.NewReader(l.client).Inspect(ctx, kafka.Log(log))
}
