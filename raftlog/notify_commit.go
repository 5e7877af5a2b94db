package raftlog

// Immediate commit notification for a follower that is waiting for one.

import "github.com/hashicorp/raft"

// raft sends the commit index to a follower with the next entries, or after Timings.Commit if there
// are none. A node that forwarded a proposal often waits for the entry in its own replica; every
// read does. So the leader sends it an empty append as soon as the entry is committed and the
// follower has it. Every release accepts such an append.
//
// The append was accurate when it was built: this node led in the follower's term, the follower had
// acknowledged the previous entry, and the index was committed. If it is lost, raft notifies the
// follower later.

// notifyOnceCommitted records that a follower is waiting for an entry that this node has committed,
// and notifies it if it has the entry.
func (t *transport) notifyOnceCommitted(id raft.ServerID, index uint64) {
	if id == t.self {
		return
	}
	t.mu.Lock()
	p := t.mu.peers[id]
	if p != nil { // otherwise it is not a member
		p.awaited = max(p.awaited, index)
	}
	t.mu.Unlock()
	t.notifyCommit(id)
}

// TellFollowers sends the commit index to all followers immediately, if this node leads. raft would
// send it a little later, which is too late if the leader is about to stop the group.
func (g *Group) TellFollowers() {
	r := g.running()
	if r == nil || r.State() != raft.Leader {
		return
	}
	for _, s := range g.servers() {
		g.tr.notifyOnceCommitted(s.ID, r.CommitIndex())
	}
}

// notifyCommit sends the commit index to a follower that is waiting for it and has the entry. It
// does not block.
func (t *transport) notifyCommit(id raft.ServerID) {
	t.mu.Lock()
	p := t.mu.peers[id]
	if p == nil || p.awaited == 0 || p.match < p.awaited {
		t.mu.Unlock()
		return
	}
	p.awaited = 0
	q := &raft.AppendEntriesRequest{Term: p.term, PrevLogEntry: p.match, PrevLogTerm: p.matchTerm}
	t.mu.Unlock()
	r := t.group.running()
	q.LeaderCommitIndex = min(r.CommitIndex(), q.PrevLogEntry)
	// The order matters. If this node still leads in the term in which it sent the entries, it also
	// led when it read the index.
	if r.State() != raft.Leader || r.CurrentTerm() != q.Term {
		return
	}
	m := encodeAppend(t.group.id, q)
	if peer, err := t.peer(id, m); err == nil {
		peer.send(m, true, func(*message, error) {})
	}
}
