package raftlog

// Lets a follower apply an entry as soon as it has stored it.

import (
	"slices"

	"github.com/hashicorp/raft"
)

// Expediter is a StateMachine with entries that a follower waits for.
type Expediter interface {
	// Urgent reports whether followers should apply an entry as early as possible, which may be before
	// the leader does. It must not block.
	Urgent(entry []byte) bool
}

// commitOnArrival returns an append with the commit index that holds once the follower has stored it.
//
// raft sends only entries that are durable here. If the follower and this node are a quorum, an entry
// of this term is thus committed when the follower has stored it, which it does before it reads the
// commit index. ReadIndex misses no such entry, because it waits for all that were stamped.
func (t *transport) commitOnArrival(to raft.ServerID, q *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	sm, ok := t.group.sm.(Expediter)
	if !ok {
		return q
	}
	var index uint64
	for _, e := range q.Entries {
		if e.Term == q.Term && e.Type == raft.LogCommand && sm.Urgent(e.Data) {
			index = e.Index
		}
	}
	if index <= q.LeaderCommitIndex {
		return q
	}
	voters := t.group.voterIDs()
	if len(voters) > 3 || !slices.Contains(voters, to) || !slices.Contains(voters, t.self) {
		return q
	}
	// The order matters. If this node still leads in the term, those were the voters of its leader.
	if r := t.group.running(); r.State() != raft.Leader || r.CurrentTerm() != q.Term {
		return q
	}
	early := *q
	early.LeaderCommitIndex = index
	return &early
}
