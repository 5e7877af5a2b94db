package ingest

// Listing and sampling many topics.

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"nyala/ingest/decode"
	"nyala/internal/wait"
)

const (
	sampleTimeout = 30 * time.Second // to read one sample
	samplesAtOnce = 4                // each holds up to sampleBytesMax
)

// ListedTopic is a topic that Kafka has.
type ListedTopic struct {
	Name  string
	Empty bool // it is known never to have had a record
}

// Topics lists the selected topics by name, without Kafka's internal ones.
func (k Kafka) Topics(ctx context.Context, selected func(topic string) bool) (list []ListedTopic, _ error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	client, err := k.newClient()
	if err != nil {
		return nil, fmt.Errorf("ingest: %w", err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	all, err := admin.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("ingest: the topics cannot be listed at %s: %w", strings.Join(k.Brokers, ","), k.withRemedy(err))
	}
	names := slices.DeleteFunc(all.Names(), func(name string) bool { return !selected(name) })
	if len(names) == 0 { // no names would mean all
		return nil, nil
	}
	ends, _ := admin.ListEndOffsets(ctx, names...) // a sample reports the error
	for _, name := range names {
		empty := len(ends[name]) == len(all[name].Partitions) && all[name].Err == nil
		for _, end := range ends[name] {
			empty = empty && end.Err == nil && end.Offset == 0
		}
		list = append(list, ListedTopic{name, empty})
	}
	return list, nil
}

// EachSample calls use concurrently with the index and a sample of each topic, and returns each
// topic's error.
func EachSample(ctx context.Context, k Kafka, topics []string, n int, use func(int, *Sample) error) []error {
	failed, indexes := make([]error, len(topics)), make([]int, len(topics))
	for i := range indexes {
		indexes[i] = i
	}
	wait.Each(indexes, samplesAtOnce, func(i int) {
		reading, cancel := context.WithTimeout(ctx, sampleTimeout)
		defer cancel()
		s, err := TakeSample(reading, k, topics[i], n)
		failed[i] = err
		if err == nil {
			failed[i] = use(i, s)
		}
	})
	return failed
}

// HasDeadLetters reports whether the sample is from a dead letter topic of Nyala or Kafka Connect.
func (s *Sample) HasDeadLetters() bool {
	ordinary := func(r decode.Record) bool { return r.Header(connectHeader+"topic") == nil }
	return len(s.Records) > 0 && !slices.ContainsFunc(s.Records, ordinary)
}
