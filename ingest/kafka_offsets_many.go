package ingest

// The offsets of the topics of many connectors, listed with a few requests.

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/offsets"
)

// Subscription selects a connector's topics.
type Subscription struct {
	Topics      []string
	TopicsRegex string
	// Known are the topics that it has read. Without them, one that the user may no longer describe
	// would seem not to exist.
	Known []string
	// Kafka is the id of the cluster that they are in, or empty. Another cluster says nothing about them.
	Kafka string
}

// ListLogs lists the partitions of each subscription, by connector. A topic that does not exist has
// none. A connector is missing from the result if Kafka did not describe all of its partitions, or
// is another cluster.
func (k Kafka) ListLogs(ctx context.Context, connectors map[string]Subscription) (map[string][]Log, error) {
	client, err := k.newClient(kgo.WithContext(ctx))
	if err != nil {
		return nil, fmt.Errorf("ingest: %w", err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	names, all, err := resolveTopics(ctx, admin, connectors)
	if err != nil {
		return nil, fmt.Errorf("ingest: topics: %w", err)
	}
	// The admin client would fail for all topics if one is denied.
	described, err := metadataRequest(all).RequestWith(ctx, client)
	if err != nil {
		return nil, fmt.Errorf("ingest: topics: %w", err)
	}
	l := listing{topics: map[string]kmsg.MetadataResponseTopic{}}
	for _, t := range described.Topics {
		if t.Topic != nil {
			l.topics[*t.Topic] = t
		}
	}
	all = slices.DeleteFunc(all, func(name string) bool { return l.topics[name].ErrorCode != 0 })
	if len(all) > 0 {
		l.starts, _ = admin.ListStartOffsets(ctx, all...) // a failure leaves partitions out
		l.ends, _ = admin.ListEndOffsets(ctx, all...)
	}
	out := map[string][]Log{}
	for connector, topics := range names {
		wanted := connectors[connector].Kafka
		if wanted != "" && (described.ClusterID == nil || *described.ClusterID != wanted) {
			continue
		}
		if logs, complete := l.logs(connector, topics); complete {
			out[connector] = logs
		}
	}
	return out, nil
}

// resolveTopics returns the names of each connector's topics, and of all of them.
func resolveTopics(ctx context.Context, admin *kadm.Client, of map[string]Subscription) (map[string][]string, []string, error) {
	var existing kadm.TopicDetails
	var all []string
	names := map[string][]string{}
	for connector, s := range of {
		names[connector] = s.Topics
		if s.TopicsRegex != "" {
			pattern, err := regexp.Compile(s.TopicsRegex)
			if err == nil && existing == nil {
				existing, err = admin.ListTopics(ctx)
			}
			if err != nil {
				return nil, nil, err
			}
			candidates := append(existing.Names(), s.Known...)
			names[connector] = slices.DeleteFunc(candidates, func(name string) bool { return !pattern.MatchString(name) })
		}
		all = append(all, names[connector]...)
	}
	slices.Sort(all)
	return names, slices.Compact(all), nil
}

// listing is Kafka's description of some topics.
type listing struct {
	topics       map[string]kmsg.MetadataResponseTopic
	starts, ends kadm.ListedOffsets
}

func (l listing) logs(connector string, topics []string) (logs []Log, complete bool) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		t, listed := l.topics[name]
		if !listed || t.ErrorCode != 0 && t.ErrorCode != kerr.UnknownTopicOrPartition.Code {
			return nil, false
		}
		for _, d := range t.Partitions {
			p := Log{Source: offsets.Source{Connector: connector, Topic: t.TopicID, Partition: d.Partition}, Topic: name}
			first, noStart := p.in(l.starts)
			next, noEnd := p.in(l.ends)
			if noStart != nil || noEnd != nil {
				return nil, false
			}
			p.First, p.Next = first, next
			logs = append(logs, p)
		}
	}
	return logs, true
}
