package raftlog

// Whether a replica has reached its group since it started.

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// arrivalLag is how far a follower may be behind its leader and count as there. One of a busy group
// may never have the very last entry.
const arrivalLag = 500 * time.Millisecond

// arrival follows a replica until it has what its group committed while it was away. It knows its
// leader long before, for heartbeats go on while it copies files. But it helps no majority until then.
type arrival struct {
	there atomic.Bool

	// Of the pump: a commit index of the leader, and when that was told.
	commit uint64
	told   time.Time
}

// took notes an append that raft has accepted, as the leader sent it.
func (a *arrival) took(q *raft.AppendEntriesRequest) {
	if a.there.Load() {
		return
	}
	if time.Since(a.told) > arrivalLag {
		a.commit, a.told = q.LeaderCommitIndex, time.Now()
	}
	if q.PrevLogEntry+uint64(len(q.Entries)) >= a.commit {
		a.there.Store(true)
	}
}

// Arrived tells whether this replica has had all that its group had committed, at some time since its
// start.
func (g *Group) Arrived() bool {
	if g.IsLeader() {
		g.arrival.there.Store(true)
	}
	return g.arrival.there.Load()
}
