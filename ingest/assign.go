package ingest

// What happens when the group assigns partitions: topic ids, start offsets, checkpoints, owners.

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/offsets"
)

// offsetsFetched keeps the metadata of the group's commits, which the client does not pass on.
func (s *session) offsetsFetched(_ context.Context, _ *kgo.Client, resp *kmsg.OffsetFetchResponse) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.Metadata != nil {
				s.mu.commits[topicPartition{t.Topic, p.Partition}] = *p.Metadata
			}
		}
	}
	for _, g := range resp.Groups {
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if p.Metadata != nil {
					s.mu.commits[topicPartition{t.Topic, p.Partition}] = *p.Metadata
				}
			}
		}
	}
	return nil
}

// candidate is a partition that the group assigned to us, on its way to an owner.
type candidate struct {
	topicPartition
	source offsets.Source
	commit kgo.EpochOffset // the group's commit; Offset is -1 if none counts
	start  int64
	// the group's commit is of another topic with this name, which a connector of this cluster read
	renewed bool

	ignoredCommit int64   // offset of a commit that does not count, because another cluster made it
	committer     Cluster // who made ignoredCommit; without an ID there is none
}

// partitionsAssigned is called after every rebalance with the new partitions. Without any there is
// nothing for assign to do, and this member is ready: a group may have more members than
// partitions.
func (s *session) partitionsAssigned(_ context.Context, _ *kgo.Client, fresh map[string][]int32) {
	if len(fresh) == 0 {
		s.connector.assigned()
	}
}

// assign is called when partitions were assigned, before any of their records is fetched. It makes
// an owner for each. The owner begins at the source's checkpoint. A source without a checkpoint
// gets one here (start.go). The context ends when the group takes the partitions back.
func (s *session) assign(ctx context.Context, committed map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	<-s.clientSet
	ids, err := s.topicIDs(ctx, committed)
	if err != nil {
		s.connector.setReason(err.Error())
		return nil, err
	}
	var candidates []candidate
	for topic, partitions := range committed {
		for partition, at := range partitions {
			candidates = append(candidates, s.candidate(topicPartition{topic, partition}, ids[topic], at.EpochOffset()))
		}
	}
	slices.SortFunc(candidates, func(a, b candidate) int { return a.source.Compare(b.source) })
	if len(candidates) == 0 {
		return committed, nil
	}
	others, err := s.findStarts(ctx, candidates)
	if err != nil {
		s.connector.setReason(err.Error())
		return nil, err
	}
	var sources []offsets.Source
	var starts []int64
	for _, c := range slices.Concat(candidates, others) {
		sources, starts = append(sources, c.source), append(starts, c.start)
	}
	var found []int64
	err = retry(ctx, func() (err error) {
		if found, err = s.options.CreateCheckpoint(ctx, sources, starts); err != nil {
			s.connector.setReason(fmt.Sprintf("checkpoints of new partitions cannot be made yet, it is tried again: %v", err))
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	s.noteIgnoredCommits(candidates, found)
	s.options.reached(CheckpointCreated)
	ends := s.listEnds(ctx, candidates)
	for i, c := range candidates {
		committed[c.topic][c.partition] = s.begin(c, found[i], ends)
	}
	s.spawn(func() { s.noteTopics(s.pollCtx) })
	s.connector.assigned()
	return committed, nil
}

// candidate decides whether the group's commit counts for a source without a checkpoint. A commit
// does not count if it is of another topic of the same name, or if another Nyala cluster made it:
// that cluster has the rows, not this one. A cluster with the same name as this one but another id
// is an earlier life of this one, whose data are gone.
func (s *session) candidate(at topicPartition, id offsets.TopicID, commit kgo.EpochOffset) candidate {
	c := candidate{topicPartition: at, source: offsets.Source{Connector: s.options.Name, Topic: id, Partition: at.partition}, commit: commit}
	s.mu.Lock()
	made := parseCommit(s.mu.commits[at])
	s.mu.Unlock()
	switch {
	case commit.Offset < 0 || made.topic == "":
	case made.topic != id.String():
		s.options.Logger.Warn("commit is of a deleted topic with the same name", "topic", at.topic, "partition", at.partition, "commit", commit.Offset)
		c.commit.Offset, c.renewed = -1, made.cluster.ID == s.options.committer().ID
	case s.options.Cluster.ID == "":
	case made.cluster.ID == "" && s.options.Life == 0:
		c.commit.Epoch = -1 // the first release also committed epochs from before a gap
	case made.cluster.ID != s.options.committer().ID:
		c.ignoredCommit, c.committer = commit.Offset, made.cluster
		c.commit.Offset = -1
	}
	return c
}

// noteIgnoredCommits says in the status for which sources another cluster's commits did not count.
// Sources that had a checkpoint are left out, because commits do not matter to them.
func (s *session) noteIgnoredCommits(candidates []candidate, found []int64) {
	var by Cluster
	var which []string
	for i, c := range candidates {
		if c.committer.ID == "" || found[i] != c.start {
			continue
		}
		by = c.committer
		which = append(which, fmt.Sprintf("%s/%d at %d instead of %d", c.topic, c.partition, c.start, c.ignoredCommit))
	}
	if len(which) == 0 {
		return
	}
	whose := "another Nyala cluster, " + by.Name
	if id, _, _ := strings.Cut(by.ID, "."); id == s.options.Cluster.ID {
		whose = "a connector of this name that was dropped with its table"
	} else if by.Name == s.options.Cluster.Name {
		whose = "an earlier life of this cluster"
	}
	if n := len(which); n > noticesShown {
		which = append(which[:noticesShown:noticesShown], fmt.Sprintf("and %d more", n-noticesShown))
	}
	text := fmt.Sprintf("the commits of group %s are ignored, because %s (id %s) made them and the rows are not here: reading begins where `start_from` says: %s",
		s.options.Group, whose, by.ID, strings.Join(which, ", "))
	s.connector.noticeUntil(subject{what: "commits of another cluster do not count"}, notice{text, time.Now().Add(ignoredShown)})
}

// ignoredShown is how long the status says that commits did not count.
const ignoredShown = time.Hour

// endsPatience bounds the question for the ends of new partitions. The first fetches tell the ends
// too.
const endsPatience = 3 * time.Second

// listEnds asks for the ends of the candidates' logs, so that their lag is known before the first
// record comes.
func (s *session) listEnds(ctx context.Context, candidates []candidate) kadm.ListedOffsets {
	var topics []string
	for _, c := range candidates {
		if !slices.Contains(topics, c.topic) {
			topics = append(topics, c.topic)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, endsPatience)
	defer cancel()
	ends, err := kadm.NewClient(s.client).ListEndOffsets(ctx, topics...)
	if err != nil {
		s.options.Logger.Warn("ends of new partitions are not known yet", "error", err)
	}
	return ends
}

// begin makes the owner of c and returns where the client fetches.
func (s *session) begin(c candidate, start int64, ends kadm.ListedOffsets) kgo.Offset {
	at := kgo.NewOffset().At(start)
	switch {
	case c.commit.Offset == start:
		// With the epoch of the record before, the broker can tell whether that record has changed.
		at = at.WithEpoch(c.commit.Epoch)
	case c.commit.Offset >= 0:
		s.options.Logger.Warn("the group's commit differs from the checkpoint, which wins",
			"topic", c.topic, "partition", c.partition, "commit", c.commit.Offset, "checkpoint", start)
	}
	if old := s.owner(c.topicPartition); old != nil {
		old.kill()
	}
	o := newOwner(s, c.source, c.topic, start, c.commit.Offset)
	if c.commit.Offset < 0 && c.start == start {
		o.readingSince = time.Now()
	}
	if end, ok := ends.Lookup(c.topic, c.partition); ok && end.Err == nil {
		o.mu.high = end.Offset
	}
	s.adopt(c.topicPartition, o)
	if s.connector.isPaused() {
		s.client.PauseFetchTopics(c.topic)
	}
	s.client.ResumeFetchPartitions(map[string][]int32{c.topic: {c.partition}})
	s.options.reached(OwnerBegan)
	s.options.Logger.Info("partition assigned", "topic", c.topic, "partition", c.partition, "start", start)
	return at
}

// topicIDs asks for the present ids of topics. An owner is bound to the id that it began with.
func (s *session) topicIDs(ctx context.Context, topics map[string]map[int32]kgo.Offset) (map[string]offsets.TopicID, error) {
	req := kmsg.NewPtrMetadataRequest()
	for topic := range topics {
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = kmsg.StringPtr(topic)
		req.Topics = append(req.Topics, t)
	}
	if len(req.Topics) == 0 {
		return nil, nil
	}
	resp, err := req.RequestWith(ctx, s.client)
	if err != nil {
		return nil, fmt.Errorf("ingest: topic ids: %w", err)
	}
	ids := map[string]offsets.TopicID{}
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return nil, fmt.Errorf("ingest: topic %s: %w", *t.Topic, err)
		}
		if t.TopicID == [16]byte{} {
			return nil, fmt.Errorf("ingest: topic %s: the broker has no topic ids, want Kafka 2.8 or newer", *t.Topic)
		}
		ids[*t.Topic] = t.TopicID
	}
	for topic := range topics {
		if _, ok := ids[topic]; !ok {
			return nil, fmt.Errorf("ingest: topic %s: not in the broker's answer", topic)
		}
	}
	return ids, nil
}

func errorOr(err error) error {
	if err != nil {
		return err
	}
	return fmt.Errorf("the broker did not answer for it")
}
