package ingest

// Start offsets of sources without a checkpoint.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/internal/startoffsets"
	"nyala/offsets"
)

// findStarts sets where each candidate starts if it has no checkpoint: at another program's commit;
// otherwise at start_from, if its topic is read for the first time; otherwise at its first offset.
//
// On a first read it also returns the topic's other partitions, whose checkpoints must be created
// by the same command. Otherwise their owners would treat them as partitions that were added later.
func (s *session) findStarts(ctx context.Context, candidates []candidate) (others []candidate, err error) {
	// A source with a commit and a checkpoint needs no request. A new one needs the start of its
	// log even if it has a commit, because the offsets between them become its gap.
	var topics []string
	for i, c := range candidates {
		candidates[i].start = c.commit.Offset
		if _, begun := s.options.Host.Checkpoint(c.source); c.commit.Offset < 0 || !begun {
			topics = including(topics, c.topic)
		}
	}
	if len(topics) == 0 {
		return nil, nil
	}

	// The topics are recorded first, because the record says which partitions existed when the
	// connector first selected their topic.
	known, err := s.topicsOf(ctx, candidates)
	if err != nil {
		return nil, fmt.Errorf("ingest: cannot record topics %v: %w", topics, err)
	}

	firsts, err := kadm.NewClient(s.client).ListStartOffsets(ctx, topics...)
	starts := maps.Clone(firsts)
	if err == nil && s.options.Start.skips() {
		others, err = s.findFirstReads(ctx, candidates, starts, known)
	}
	if err != nil {
		return nil, fmt.Errorf("ingest: start offsets of topics %v: %w", topics, err)
	}

	for _, list := range [][]candidate{candidates, others} {
		for i, c := range list {
			if !slices.Contains(topics, c.topic) {
				continue
			}
			log := Log{Source: c.source, Topic: c.topic}
			list[i].first, err = offsetIn(log, firsts)
			list[i].start = c.commit.Offset
			if err == nil && c.commit.Offset < 0 {
				list[i].start, err = offsetIn(log, starts)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return others, nil
}

// skips reports whether start_from may skip records.
func (s Start) skips() bool { return s.Latest || !s.Time.IsZero() || s.Offsets != "" }

// findFirstReads moves the starts of the topics that are read for the first time to start_from, and
// returns those of their partitions that are not candidates.
//
// It lists the offsets before it queries the catalog. They therefore precede the first read, even
// if this node then hangs while another one reads the topic and partitions are added.
func (s *session) findFirstReads(ctx context.Context, candidates []candidate, starts kadm.ListedOffsets,
	recorded map[offsets.TopicID]KnownTopic,
) (others []candidate, err error) {
	for topic := range starts {
		listed, err := s.options.Start.list(ctx, kadm.NewClient(s.client), topic)
		if err != nil {
			return nil, err
		}

		// A topic that was recreated after the connector's start has only new records, so start_from
		// does not apply to it. Neither does it to a topic that was read before.
		i := slices.IndexFunc(candidates, func(c candidate) bool { return c.topic == topic })
		if i < 0 || slices.ContainsFunc(candidates, func(c candidate) bool { return c.topic == topic && c.renewed }) {
			continue
		}
		id := candidates[i].source.Topic
		if known, err := s.hasRead(ctx, topic, id); err != nil {
			return nil, err
		} else if known {
			continue
		}

		// The client has fetched only the commits of this member's partitions.
		commits, err := kadm.NewClient(s.client).FetchOffsetsForTopics(ctx, s.options.Group, topic)
		if err == nil {
			err = commits.Error()
		}
		if err != nil && !errors.Is(err, kerr.GroupIDNotFound) { // a restored connector has not joined yet
			return nil, err
		}

		// The caller shares the inner map with its list of first offsets, which must not change.
		starts[topic] = maps.Clone(starts[topic])
		for partition := range starts[topic] {
			addedLater := s.options.Start.Latest && partition >= recorded[id].Existing
			if start, ok := listed.Lookup(topic, partition); ok && !addedLater {
				starts[topic][partition] = start
			}

			at := topicPartition{topic, partition}
			if slices.ContainsFunc(candidates, func(c candidate) bool { return c.topicPartition == at }) {
				continue
			}
			commit, ok := commits.Lookup(topic, partition)
			if !ok {
				commit.At = -1
			}
			s.mu.Lock()
			s.mu.commits[at] = commit.Metadata
			s.mu.Unlock()
			others = append(others, s.candidate(at, id, kgo.EpochOffset{Epoch: commit.LeaderEpoch, Offset: commit.At}))
		}
	}

	slices.SortFunc(others, func(a, b candidate) int { return a.source.Compare(b.source) })
	return others, nil
}

// list resolves start_from in each partition. `latest` means the last stable offset, where
// the first open transaction starts. The end of the log may be inside a transaction, and the table
// would get only its second half.
func (s Start) list(ctx context.Context, admin *kadm.Client, topic string) (kadm.ListedOffsets, error) {
	if s.Offsets != "" {
		return s.listOffsets(ctx, admin, topic)
	}
	stable, err := admin.ListCommittedOffsets(ctx, topic)
	if err != nil || s.Latest {
		return stable, err
	}
	listed, err := admin.ListOffsetsAfterMilli(ctx, s.Time.UnixMilli(), topic)
	for p, l := range listed[topic] {
		// No record is that recent, so use the end of the log.
		if end, ok := stable.Lookup(topic, p); ok && l.Err == nil && l.Timestamp < 0 {
			listed[topic][p] = end
		}
	}
	return listed, err
}

// listOffsets is list for Start.Offsets. An offset that the log does not have is returned as it is, so that
// the owner reports it like any such checkpoint.
func (s Start) listOffsets(ctx context.Context, admin *kadm.Client, topic string) (kadm.ListedOffsets, error) {
	listed, err := admin.ListStartOffsets(ctx, topic)
	for _, p := range startoffsets.Split(s.Offsets) {
		if l, ok := listed.Lookup(p.Topic, p.Partition); ok {
			l.Offset = p.Offset
			listed[topic][p.Partition] = l
		}
	}
	return listed, err
}

// noteTopics records in the catalog the names of the topics that this node reads. Each survey calls
// it, so it also covers topics that an older release read first.
func (s *session) noteTopics(ctx context.Context) {
	noted := map[string]bool{}
	for _, o := range s.all() {
		// An owner without a checkpoint has stopped at a copy, and reads nothing.
		if _, begun := s.options.Host.Checkpoint(o.source); noted[o.topic] || !begun {
			continue
		}
		noted[o.topic] = true
		if s.options.Host.NoteTopic(ctx, o.topic) != nil {
			return // the next survey retries
		}
	}
}

// hasRead reports whether the connector has read a topic. An owner on this node proves that.
func (s *session) hasRead(ctx context.Context, topic string, id offsets.TopicID) (bool, error) {
	if slices.ContainsFunc(s.all(), func(o *owner) bool { return o.source.Topic == id }) {
		return true, nil
	}
	return s.options.Host.HasRead(ctx, topic, id)
}
