package ingest

// Advancing checkpoints, committing them to Kafka, and draining revoked partitions.

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/internal/wait"
)

// requestTimeout bounds one attempt to raise checkpoints or to commit, because revocations wait for
// it.
const requestTimeout = 5 * time.Second

// lock acquires the gate, which is a channel instead of a mutex because it is held across requests.
func (s *session) lock(ctx context.Context) bool {
	select {
	case <-s.gate:
		return true
	case <-ctx.Done():
		return false
	}
}

func (s *session) unlock() { s.gate <- struct{}{} }

// checkpointer raises checkpoints as watermarks advance. It exits when pollCtx is done; close waits
// for it.
func (s *session) checkpointer() {
	for wait.Sleep(s.pollCtx, untilMultiple(s.options.CheckpointEvery)) {
		if !s.lock(s.pollCtx) {
			return
		}
		ctx, cancel := context.WithTimeout(s.pollCtx, requestTimeout)
		s.publish(ctx, s.all(), true)
		cancel()
		s.unlock()
		s.restartStopped()
	}
}

// checkpointNow raises one owner's checkpoint, unless its partition was revoked.
func (s *session) checkpointNow(o *owner) {
	ctx, cancel := context.WithTimeout(s.pollCtx, requestTimeout)
	defer cancel()
	if !s.lock(ctx) {
		return
	}
	defer s.unlock()
	if s.owner(topicPartition{o.topic, o.source.Partition}) == o {
		s.publish(ctx, []*owner{o}, false)
	}
}

func (s *session) all() []*owner {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.mu.owners))
}

// assigned returns the number of assigned partitions.
func (s *session) assigned() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.mu.owners)
}

// publish raises the owners' checkpoints to their watermarks and, if commit is set, commits them to
// Kafka. The caller must hold the gate, and the owners must not have been revoked.
func (s *session) publish(ctx context.Context, owners []*owner, commit bool) {
	var raised []Checkpoint
	var moved []*owner
	for _, o := range owners {
		if at, changed := o.toPublish(); changed {
			raised = append(raised, at)
			moved = append(moved, o)
		}
	}

	// The commit comes last, and only after a success, so that Kafka never shows more progress than
	// the cluster has stored.
	if len(raised) > 0 {
		s.options.Host.Checkpointing(ctx, s.connector)
		s.options.reached(CheckpointRaising)
		_, err := s.options.Host.Positions().Raise(ctx, raised)
		s.connector.attempted(WorkCheckpoint, "", err)
		if err != nil {
			s.options.Logger.Warn("cannot save checkpoints", "error", err)
			return
		}
		s.options.reached(CheckpointRaised)
	}
	for i, o := range moved {
		o.checkpointed(raised[i])
	}

	if commit {
		s.commit(ctx, owners)
	}
}

// commit publishes checkpoints as the group's offsets, for tools that monitor lag. A failure is
// harmless.
//
// It builds the request itself because the client's CommitOffsets accepts no metadata, and holds a
// client lock while it waits for a rebalance.
func (s *session) commit(ctx context.Context, owners []*owner) {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = s.options.Group
	req.MemberID, req.Generation = s.client.GroupMetadata()
	if req.MemberID == "" {
		return
	}

	// Each owner gets a topic entry of its own, so sent[i] belongs to req.Topics[i].
	var sent []*owner
	for _, o := range owners {
		next, epoch, ok := o.toCommit()
		if !ok || o.keepsCommit(next) {
			continue
		}
		metadata := s.options.committer().commitMetadata(o.source.Topic)
		partition := kmsg.NewOffsetCommitRequestTopicPartition()
		partition.Partition = o.source.Partition
		partition.Offset, partition.LeaderEpoch = next, epoch
		partition.Metadata = &metadata
		topic := kmsg.NewOffsetCommitRequestTopic()
		topic.Topic, topic.TopicID = o.topic, o.source.Topic
		topic.Partitions = append(topic.Partitions, partition)
		req.Topics = append(req.Topics, topic)
		sent = append(sent, o)
	}
	if len(sent) == 0 {
		return
	}

	// If any partition fails, no owner counts as committed, and the next round sends all of them
	// again.
	resp, err := req.RequestWith(ctx, s.client)
	if err == nil {
		err = commitErrors(resp)
	}
	s.connector.attempted(WorkCommit, "", err)
	if err != nil {
		s.options.Logger.Debug("commit failed", "error", err)
		return
	}

	for i, o := range sent {
		o.committed(req.Topics[i].Partitions[0].Offset)
	}
	s.options.reached(Committed)
}

func commitErrors(resp *kmsg.OffsetCommitResponse) error {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fmt.Errorf("ingest: commit of %s/%d: %w", t.Topic, p.Partition, err)
			}
		}
	}
	return nil
}

// revoke is called when partitions move to another member. If orderly is set, their in-flight
// entries may finish and be committed. Otherwise another member may already own them. Nothing is
// committed for them after revoke returns.
func (s *session) revoke(parts map[string][]int32, orderly bool) {
	var places []topicPartition
	for topic, partitions := range parts {
		for _, p := range partitions {
			places = append(places, topicPartition{topic, p})
		}
	}
	if len(places) == 0 {
		return
	}
	<-s.clientSet
	ctx, cancel := context.WithTimeout(s.ctx, s.options.DrainTimeout)
	defer cancel()
	if !orderly {
		cancel()
	}
	s.drainAndForget(ctx, places, orderly)
	for _, p := range places {
		s.options.Logger.Info("partition revoked", "topic", p.topic, "partition", p.partition, "lost", !orderly)
	}
}

// finish drains all owners. It has the same timeout as revoke, because the partitions are not
// consumed meanwhile.
func (s *session) finish(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, s.options.DrainTimeout)
	defer cancel()
	if s.connector.skipsDrain.Load() {
		cancel()
	}
	s.mu.Lock()
	places := slices.Collect(maps.Keys(s.mu.owners))
	s.mu.Unlock()
	s.drainAndForget(ctx, places, true)
}

// drainAndForget drains the owners of the partitions until ctx is done, publishes their watermarks
// and removes them. It acquires the gate first, to exclude other calls of publish.
func (s *session) drainAndForget(ctx context.Context, places []topicPartition, commit bool) {
	<-s.gate
	defer s.unlock()

	var owners []*owner
	s.mu.Lock()
	for _, p := range places {
		if o := s.mu.owners[p]; o != nil {
			owners = append(owners, o)
		}
	}
	s.mu.Unlock()
	if len(owners) > 0 {
		s.options.reached(Revoking)
	}

	// The owners share one deadline, so they drain concurrently.
	var wg sync.WaitGroup
	for _, o := range owners {
		wg.Go(func() { o.drain(ctx) })
	}
	wg.Wait()

	// The drain may have used up ctx. What was decided by then is still worth publishing, because
	// the next owner need not read it again.
	if len(owners) > 0 && s.ctx.Err() == nil {
		s.options.reached(Drained)
		last, cancel := context.WithTimeout(s.ctx, requestTimeout)
		s.publish(last, owners, commit)
		cancel()
	}

	// The owners are removed while the gate is still held, so the checkpointer cannot publish for
	// partitions that another member may have by then.
	s.mu.Lock()
	for _, p := range places {
		delete(s.mu.owners, p)
	}
	s.mu.Unlock()
	for _, o := range owners {
		if o.awaitsCopy.Load() {
			s.connector.notice(awaitingCopy(o.topic), "")
		}
		s.resume(o) // otherwise the next owner would find the partition paused
	}
}

// leaveContext bounds leaving the group by ctx and by requestTimeout.
func (s *session) leaveContext(ctx context.Context) context.Context {
	if ctx.Err() != nil {
		return ctx
	}
	bounded, cancel := context.WithTimeout(ctx, requestTimeout)
	context.AfterFunc(s.ctx, cancel)
	return bounded
}

// leaveAsStaticMember removes a static member from the group. The client does not do this, so its
// partitions would stay unread until the session times out. A failure only costs that delay.
func (s *session) leaveAsStaticMember(ctx context.Context) {
	if s.options.Instance == "" || ctx.Err() != nil {
		return
	}
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group = s.options.Group
	member := kmsg.NewLeaveGroupRequestMember()
	member.InstanceID = &s.options.Instance
	req.Members = append(req.Members, member)
	if _, err := req.RequestWith(s.leaveContext(ctx), s.client); err != nil {
		s.options.Logger.Warn("cannot leave consumer group", "group", s.options.Group, "error", err)
	}
}
