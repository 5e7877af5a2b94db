package raftlog

// Log replay after a start. The groups that this node leads are replayed first.

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"nyala/internal/wait"
	"nyala/offsets/assert"
)

// After a start, each replica replays the log above its manifest. On a node with many rows in
// memory, this takes seconds and is CPU-bound. Readers and writers wait only for the leaders, and
// for raft's main loop on one follower. So a node first replays the groups that it leads, and then
// the others, a few at a time. A follower with a long log hides the commit index from raft until
// its turn. It then reveals the index in steps, because raft reads all committed entries before it
// handles anything else.
//
// This is always safe in Raft. A lower commit index looks like a delayed one, and raising it later
// looks like a duplicate append. Entries are still written and acknowledged in the meantime. A
// replica that is elected replays its log immediately.
const (
	longLog      = 8 << 20               // bytes; a shorter log is replayed without staging
	replayStep   = 1 << 20               // bytes of entries that a follower reveals at a time
	replayWait   = time.Second           // timeout of a step, after which the next one starts anyway
	replayPoll   = 2 * time.Millisecond  // poll interval while a step is being applied
	leadersPoll  = 10 * time.Millisecond // poll interval while the groups that this node leads are replaying
	leadersFirst = 20                    // heartbeat timeouts after the start until followers stop waiting for leaders
)

// replay is the part of a group's log that was above the manifest at the start.
type replay struct {
	last     atomic.Uint64                             // index of its last command, or 0; lowered by shortenReplay
	revealed atomic.Uint64                             // the highest commit index that raft may see; raised by catchUp
	all      atomic.Bool                               // raft may see any commit index; set when catchUp ends
	newest   atomic.Pointer[raft.AppendEntriesRequest] // the leader's last append, without its entries
	appended chan struct{}                             // capacity 1: newest has changed
}

// beginReplay is called before raft runs.
func (g *Group) beginReplay() {
	w := g.store.wal
	g.replay.last.Store(g.lastCommand(w.Last()))
	g.replay.appended = make(chan struct{}, 1)
	long := w.Bytes(g.sm.Durable().Index+1) >= longLog || assert.Invariants
	g.replay.all.Store(!long || g.replay.last.Load() == 0)
}

// shortenReplay is called when the log is truncated after last. Later entries will not be applied.
func (g *Group) shortenReplay(last uint64) {
	if g.replay.last.Load() > last {
		g.replay.last.Store(g.lastCommand(last))
	}
}

// lastCommand returns the index of the last command at or below last that is above the durable
// index, or 0.
func (g *Group) lastCommand(last uint64) uint64 {
	for d := g.sm.Durable().Index; last > d; last-- {
		if kind, ok := g.store.wal.Kind(last); ok && raft.LogType(kind) == raft.LogCommand {
			return last
		}
	}
	return 0
}

// Replaying reports whether this replica has yet to apply entries that were in its log at the
// start.
func (g *Group) Replaying() bool { return g.machine.applied.Load() < g.replay.last.Load() }

// replayingLong is Replaying for a long log.
func (g *Group) replayingLong() bool { return !g.replay.all.Load() && g.Replaying() }

// leadsReplaying reports whether this node has started recently and leads a group that is replaying
// a long log.
func (l *Log) leadsReplaying() bool {
	if time.Since(l.opened) > leadersFirst*l.o.Timings.Heartbeat {
		return false
	}
	for _, g := range l.sortedGroups() {
		if g.replayingLong() && g.IsLeader() {
			return true
		}
	}
	return false
}

// hideCommits caps the commit index of an append at the revealed index.
func (t *transport) hideCommits(q *raft.AppendEntriesRequest) {
	p := &t.group.replay
	if p.all.Load() {
		return
	}
	a := *q
	if n := len(q.Entries); n > 0 {
		a.PrevLogEntry = q.Entries[n-1].Index
		a.PrevLogTerm = q.Entries[n-1].Term
		a.Entries = nil
	}
	p.newest.Store(&a)
	q.LeaderCommitIndex = min(q.LeaderCommitIndex, p.revealed.Load())
	wait.Signal(p.appended)
}

// catchUp runs in a goroutine of a group that starts with a long log. At the group's turn, it
// reveals the commit index to raft in steps. It returns when the replay is complete. Group.stop
// waits for it.
func (g *Group) catchUp() {
	defer g.log.detector.version.Add(1) // the leader then repeats its commit index
	defer g.replay.all.Store(true)

	// Steps are revealed by repeating an append of the leader, so nothing can happen before the
	// first.
	select {
	case <-g.replay.appended:
	case <-g.stopping:
		return
	}

	// Clients wait for leaders, so those get the CPUs first. Followers then take turns.
	for g.log.leadsReplaying() {
		if !g.pause(leadersPoll) {
			return
		}
	}
	select {
	case g.log.replays <- struct{}{}:
		defer func() { <-g.log.replays }()
	case <-g.stopping:
		return
	}

	// Each step is applied before the next is revealed, so that raft's main loop stays responsive.
	for g.Replaying() && !g.IsLeader() {
		next := g.store.wal.Reach(max(g.replay.revealed.Load(), g.Applied())+1, replayStepBytes())
		g.replay.revealed.Store(next)

		// If the repeated append does not advance raft that far, the leader's next one may.
		if accepted := g.reveal(next); !accepted {
			if !g.awaitAppend() {
				return
			}
		}
		if !g.awaitApplied(g.lastCommand(next)) {
			return
		}
	}
}

// replayStepBytes returns replayStep, or less in tests, whose logs are short.
func replayStepBytes() int64 {
	if assert.Invariants {
		return 1 << 10
	}
	return replayStep
}

// awaitAppend waits for the next append from a leader. It times out after replayWait, because other
// groups are waiting for their turn.
func (g *Group) awaitAppend() bool {
	select {
	case <-g.replay.appended:
		return true
	case <-time.After(replayWait):
	case <-g.stopping:
	}
	return false
}

// reveal advances raft's commit index to index by repeating the leader's last append, and reports
// whether raft accepted it.
func (g *Group) reveal(index uint64) bool {
	q := *g.replay.newest.Load()
	q.LeaderCommitIndex = min(q.LeaderCommitIndex, index)
	done := make(chan struct{})
	again := &repeated{q: &q}
	g.tr.queue(&received{rpc: again, reply: func([]byte) { close(done) }})
	select {
	case <-done:
		return again.taken && q.LeaderCommitIndex == index
	case <-g.stopping:
		return false
	}
}

// repeated is an append that a group repeats for itself.
type repeated struct {
	q     *raft.AppendEntriesRequest
	taken bool // raft has accepted it
}

func (t *transport) repeat(r *repeated) {
	answer, err := t.pass(r.q, nil)
	if a, ok := answer.(*raft.AppendEntriesResponse); ok && err == nil {
		r.taken = a.Success
	}
}

// awaitApplied waits until the state machine has applied an entry, and reports whether it has. It
// gives up after replayWait without progress.
func (g *Group) awaitApplied(index uint64) bool {
	at := g.Applied()
	for since := time.Now(); g.Applied() < index && time.Since(since) < replayWait; {
		if now := g.Applied(); now != at {
			at, since = now, time.Now()
		}
		if !g.pause(replayPoll) {
			return false
		}
	}
	return g.Applied() >= index
}
