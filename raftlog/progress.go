package raftlog

// What a leader knows about its followers, which raft does not expose.

import (
	"time"

	"github.com/hashicorp/raft"

	"nyala/internal/wait"
)

// progress is the leader's view of a follower.
type progress struct {
	term       uint64
	since      time.Time     // when this node first contacted it in this term
	match      uint64        // highest index known to be replicated to it
	matchTerm  uint64        // term of the entry at match
	commit     uint64        // the commit index that it has; lowered when it has restarted
	awaited    uint64        // highest index whose commit it is waiting for; 0 once notified
	attempted  time.Time     // when an append was last sent
	appended   time.Time     // when one last succeeded
	contact    *contact      // of the last roster that its replica responded to
	installing int           // manifests that are being sent to it
	installed  time.Time     // when it last installed one
	parked     chan struct{} // capacity 1; nil unless its pipeline is parked
}

// updateProgress modifies a follower's progress in a term, unless a later term has begun.
func (t *transport) updateProgress(id raft.ServerID, term uint64, f func(*progress)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.mu.peers[id]
	if p == nil || p.term < term {
		if p != nil {
			p.unpark()
		}
		p = &progress{term: term, since: time.Now()}
		t.mu.peers[id] = p
	}
	if p.term == term {
		f(p)
	}
}

// progressOf returns a copy of a follower's progress since this node became the leader of term.
func (t *transport) progressOf(id raft.ServerID, term uint64) progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.mu.peers[id]
	if p == nil || p.term != term {
		return progress{}
	}
	if p.parked != nil { // it would accept appends, if there were any
		p.appended = p.heard()
	}
	return *p
}

// heard returns when the follower last responded, or the zero time.
func (p *progress) heard() time.Time { return later(p.contact.last(), p.appended) }

// matched records that the follower's log matches up to the entry with this index and term.
func (p *progress) matched(index, term uint64) {
	p.appended = time.Now()
	if index > p.match {
		p.match, p.matchTerm = index, term
	}
}

// park holds back an append that would tell a follower nothing new. raft repeats such appends for as
// long as it leads, in case the follower has restarted. Heartbeats report that instead, and end the
// wait, as does a new entry. park reports whether the append is still worth sending.
func (p *pipeline) park(q *raft.AppendEntriesRequest) bool {
	if len(q.Entries) > 0 || q.LeaderCommitIndex < q.PrevLogEntry {
		return true
	}
	obsolete := func() bool { return p.t.group.store.wal.Last() > q.PrevLogEntry }
	var wake chan struct{}
	p.t.updateProgress(p.id, q.Term, func(f *progress) {
		if f.commit >= q.LeaderCommitIndex {
			wake = make(chan struct{}, 1)
			f.unpark()
			f.parked = wake
		}
	})
	if wake == nil {
		return true
	}
	if !obsolete() { // an entry that is stored later calls unparkAll
		select {
		case <-wake:
		case <-p.broken:
		case <-p.t.closed:
		}
	}
	p.t.updateProgress(p.id, q.Term, (*progress).unpark)
	return !obsolete()
}

func (p *progress) unpark() {
	if p.parked != nil {
		wait.Signal(p.parked)
		p.parked = nil
		p.appended = p.heard()
	}
}

// unparkAll is called when entries were stored.
func (t *transport) unparkAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.mu.peers {
		p.unpark()
	}
}
