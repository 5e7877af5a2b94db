package raftlog

// Tracks whether a replica has caught up with its group since it started.

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// arrivalLag is how far a follower may lag behind its leader and still count as caught up. In a
// busy group, a follower may never have the very last entry.
const arrivalLag = 500 * time.Millisecond

// arrival tracks a replica until it has the entries that were committed while it was down. It knows
// its leader much earlier, because heartbeats continue while it copies files, but until then it
// does not contribute to a quorum.
type arrival struct {
	caughtUp atomic.Bool

	// Owned by the pump: a commit index of the leader, and when it was received.
	commit   uint64
	notified time.Time
}

// took records an append that raft has accepted, as the leader sent it.
func (a *arrival) took(q *raft.AppendEntriesRequest) {
	if a.caughtUp.Load() {
		return
	}
	if time.Since(a.notified) > arrivalLag {
		a.commit = q.LeaderCommitIndex
		a.notified = time.Now()
	}
	if q.PrevLogEntry+uint64(len(q.Entries)) >= a.commit {
		a.caughtUp.Store(true)
	}
}

// Arrived reports whether this replica has caught up with its group's commit index at least once
// since it started.
func (g *Group) Arrived() bool {
	if g.IsLeader() {
		g.arrival.caughtUp.Store(true)
	}
	return g.arrival.caughtUp.Load()
}
