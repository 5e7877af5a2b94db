package raftlog

// Adds, promotes and removes members of a group.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// transferLagMax is how many entries the target of a transfer may lack. The old leader rejects
	// proposals until the target has them.
	transferLagMax = 64
	// promoteLagMax is how many entries a non-voter may lack when it is promoted. Until it has
	// them, it counts towards the quorum size but cannot acknowledge.
	promoteLagMax = 256
)

// ErrLagging means that a member lacks too many entries, or is too slow, for the operation.
var ErrLagging = errors.New("raftlog: member is lagging")

// AddNonvoter adds a member that receives the log but does not vote. Its node must have started the
// group. Only the leader can change the membership, one change at a time.
func (g *Group) AddNonvoter(ctx context.Context, m Member) error {
	return g.change(ctx, "add "+m.Node, func(r *raft.Raft, limit time.Duration) raft.Future {
		return r.AddNonvoter(m.id(), raft.ServerAddress(m.id()), 0, limit)
	})
}

// Promote makes a non-voter a voter. It returns ErrLagging if the member lacks too many entries.
//
// raft sends the promotion entry before it starts counting the new voter. If the voter acknowledges
// that entry too early, raft treats its log as empty until the next acknowledgement. If the voter
// is needed for a quorum, nothing commits until then, and raft accepts no other membership change.
// In an idle group that would last forever. So Promote always appends a barrier, which raft
// processes after the change and never passes to the state machine.
func (g *Group) Promote(ctx context.Context, m Member) error {
	if err := g.checkLag(m.id(), promoteLagMax); err != nil {
		return err
	}
	if err := g.awaitEntries(ctx, m); err != nil {
		return err
	}
	return g.change(ctx, "promote "+m.Node, func(r *raft.Raft, limit time.Duration) raft.Future {
		f := r.AddVoter(m.id(), raft.ServerAddress(m.id()), 0, limit)
		r.Barrier(limit) // only the change is awaited, not the barrier
		return f
	})
}

// awaitEntries waits until a member has all current entries. With fewer, it could become a voter
// that may not vote (rule 15).
func (g *Group) awaitEntries(ctx context.Context, m Member) error {
	r := g.running()
	if r == nil || g.log.o.test.without(10) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, g.log.o.Timings.Transfer)
	defer cancel()
	term := r.CurrentTerm()
	last := r.LastIndex()
	if err := g.waitUntil(ctx, func() bool { return g.tr.progressOf(m.id(), term).match >= last }); err != nil {
		return fmt.Errorf("raftlog: group %d: %s lacks entry %d: %w: %w", g.id, m.Node, last, ErrLagging, err)
	}
	return nil
}

// Remove removes a member. A removed follower never learns of its removal, so its node must be told
// to drop the group (rule 11).
//
// A leader does not remove itself (rule 17). It transfers leadership and returns ErrUnavailable, and
// the caller retries on the new leader. If its removal reached only its own log, it could neither
// campaign nor vote for the shorter logs of the others, which may need its vote for a quorum.
func (g *Group) Remove(ctx context.Context, m Member) error {
	if m.id() == g.log.self && !g.log.o.test.without(17) {
		for _, other := range g.Members() {
			if !other.Voter || other.Node == m.Node {
				continue
			}
			if err := g.TransferLeadership(ctx, other.Node); err == nil {
				break
			}
		}
		return fmt.Errorf("raftlog: group %d: remove %s: another voter must be the leader: %w", g.id, m.Node, ErrUnavailable)
	}
	return g.change(ctx, "remove "+m.Node, func(r *raft.Raft, limit time.Duration) raft.Future {
		return r.RemoveServer(m.id(), 0, limit)
	})
}

// change executes one membership change, within Timings.Transfer.
func (g *Group) change(ctx context.Context, what string, f func(*raft.Raft, time.Duration) raft.Future) error {
	r := g.running()
	if r == nil || r.State() != raft.Leader {
		return fmt.Errorf("raftlog: group %d: %s: not the leader: %w", g.id, what, ErrUnavailable)
	}
	limit := g.log.o.Timings.Transfer
	ch := make(chan error, 1)
	if !g.spawn(func() { ch <- f(r, limit).Error() }) { // raft responds at the latest when it steps down; see stop
		return fmt.Errorf("raftlog: group %d: %s: %w", g.id, what, ErrStopped)
	}
	var err error
	select {
	case err = <-ch:
	case <-ctx.Done():
		err = fmt.Errorf("%w: %w", ErrUnknown, ctx.Err())
	case <-time.After(2 * limit):
		err = fmt.Errorf("%w: no quorum within %v", ErrUnknown, 2*limit)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrEnqueueTimeout):
		return fmt.Errorf("raftlog: group %d: %s: %w: %w", g.id, what, ErrUnavailable, err)
	case errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrRaftShutdown):
		return fmt.Errorf("raftlog: group %d: %s: %w: %w", g.id, what, ErrUnknown, err)
	}
	return fmt.Errorf("raftlog: group %d: %s: %w", g.id, what, err)
}

// checkLag returns ErrLagging unless a member is accepting entries, has a fast disk, and lacks at
// most lagMax entries.
func (g *Group) checkLag(id raft.ServerID, lagMax uint64) error {
	r := g.running()
	if r == nil || r.State() != raft.Leader {
		return fmt.Errorf("raftlog: group %d: not the leader: %w", g.id, ErrUnavailable)
	}
	if g.log.o.test.without(10) {
		return nil
	}
	t := g.log.o.Timings
	p := g.tr.progressOf(id, r.CurrentTerm())
	last := r.LastIndex()
	if node, _ := splitServerID(id); g.log.peerSlow(node) {
		return fmt.Errorf("raftlog: group %d: the disk of %s is slow: %w", g.id, node, ErrLagging)
	}
	if quiet := time.Since(p.appended); p.appended.IsZero() || p.installing > 0 || quiet > 4*t.Heartbeat+2*t.Commit {
		return fmt.Errorf("raftlog: group %d: %s is not accepting entries: %w", g.id, id, ErrLagging)
	}
	if p.match+lagMax < last {
		return fmt.Errorf("raftlog: group %d: %s has entries up to %d, want at least %d: %w", g.id, id, p.match, last-lagMax, ErrLagging)
	}
	return nil
}
