package raftlog

// Linearizable reads without log entries.

import (
	"context"
	"errors"
	"hash/fnv"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Readable is a StateMachine that supports ReadIndex. Its methods may be called from any goroutine,
// and must not block.
type Readable interface {
	// Promise makes the timestamp at final for the entries that are stamped from now on, by any
	// leader. It returns false if that needs a log entry, or if the last applied entry is not of
	// this term.
	Promise(term uint64, at int64) bool
	// Position returns a positive number that grows with the applied state, and is the same on all
	// replicas.
	Position() int64
}

// Read is the part of a ReadIndex for one group.
type Read struct {
	Group  GroupID
	Leader string // the node to query if this one has no replica
	// Untimed means that the leader need not promise the timestamp, which may take a log entry.
	Untimed bool
	// Position is the result, or 0 if no leader has confirmed the read. A replica at this position
	// has all entries that were acknowledged before the call, and all that have a timestamp up to at.
	Position int64
}

// readsMax bounds the reads that wait for one group's proposals, which hang if its disk does.
const readsMax = 4096

// ReadIndex implements section 6.4 of Ongaro's thesis, for several groups at once. Each leader
// promises the timestamp at, waits for the entries that it has already stamped, and confirms that
// it still leads. The caller proposes an entry for each read that was not confirmed.
//
// The confirmation is that a quorum of the voters, after the call began, was in no later term. The
// caller's own replica is one of them, so a group of three needs one round trip wherever the read
// starts. So does a nonvoter or a larger group (readInParallel). raft's VerifyLeader would need
// two, and would queue behind its writes to the disk.
func (l *Log) ReadIndex(ctx context.Context, at int64, reads []Read) {
	type result struct {
		read     int
		position int64
	}
	results := make(chan result, len(reads))
	waiting := make(map[int]string, len(reads)) // the node of each read without a result
	for i, read := range reads {
		if g := l.group(read.Group); g != nil {
			read.Leader, _ = g.Leader()
		}
		waiting[i] = read.Leader
		l.startRead(read, at, func(position int64) { results <- result{i, position} })
	}
	ticker := time.NewTicker(l.o.Timings.recheck())
	defer ticker.Stop()
	for began := time.Now(); len(waiting) > 0 && time.Since(began) < 2*l.o.Timings.Heartbeat; {
		select {
		case r := <-results:
			reads[r.read].Position = r.position
			delete(waiting, r.read)
		case <-ticker.C:
			maps.DeleteFunc(waiting, func(i int, node string) bool { return l.lostLeader(reads[i].Group, node) != nil })
		case <-ctx.Done():
			return
		}
	}
}

// startRead passes a read to its leader. done is called once, and must not block.
func (l *Log) startRead(read Read, at int64, done func(position int64)) {
	if read.Untimed {
		at = 0
	}
	var term, applied uint64
	g := l.group(read.Group)
	if g != nil {
		if g.IsLeader() {
			g.serveRead(at, reader{id: l.self}, done)
			return
		}
		term = g.votingTerm()
		applied = g.Applied()
	}
	//nyala:allow conditions lostLeader only reports a state
	if read.Leader == "" || read.Leader == l.o.Node || l.lostLeader(read.Group, read.Leader) != nil {
		done(0)
		return
	}
	if term != 0 {
		if voters := g.voterIDs(); len(voters) > 3 || (len(voters) > 1 && !slices.Contains(voters, l.self)) {
			g.readInParallel(read.Leader, at, term, voters, done)
			return
		}
	}
	l.query(read.Leader, &message{kind: kindRead}, func(v uint64) { done(int64(v)) }, uint64(read.Group), uint64(at), term, applied)
}

// readInParallel confirms a term with the voters, while the leader finds the position. A leader with
// another term or other voters also confirms its own.
func (g *Group) readInParallel(leader string, at int64, term uint64, voters []raft.ServerID, done func(position int64)) {
	var position atomic.Int64
	var succeeded atomic.Int32
	no := sync.OnceFunc(func() { done(0) })
	yes := func() {
		if succeeded.Add(1) == 2 {
			done(position.Load())
		}
	}
	g.log.query(leader, &message{kind: kindParallelRead}, func(v uint64) {
		if v == 0 {
			no()
			return
		}
		position.Store(int64(v))
		yes()
	}, uint64(g.id), uint64(at), term, g.Applied(), digestOf(voters))
	g.confirm(term, voters, g.log.self, yes, no)
}

// voterIDs returns the voters of the latest membership that this replica has.
func (g *Group) voterIDs() (ids []raft.ServerID) {
	for _, s := range g.servers() {
		if s.Suffrage == raft.Voter {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

func digestOf(voters []raft.ServerID) uint64 {
	h := fnv.New64a()
	for _, id := range voters {
		h.Write([]byte(id + "\n"))
	}
	return h.Sum64()
}

// query sends a request that consists of numbers. done gets the number in the response, or 0.
func (l *Log) query(node string, m *message, done func(uint64), fields ...uint64) {
	p, err := l.peer(node)
	if err != nil {
		done(0)
		return
	}
	e := encoder{b: make([]byte, 0, 8*len(fields))}
	e.u64s(fields...)
	m.meta = e.b
	p.send(m, true, func(m *message, err error) {
		if a, err := parseAnswer(outcome{m: m, err: err}); err == nil {
			done((&decoder{b: a.rest}).u64())
		} else {
			done(0)
		}
	})
}

// read serves another node's startRead or confirm.
func (c *inbound) read(m *message) error {
	reply := func(value uint64) {
		e := encoder{b: encodeStatus(statusOK, "")}
		e.u64(value)
		c.reply(m.id, e.b)
	}

	d := &decoder{b: m.meta}
	g := c.group(GroupID(d.u64()))
	var at, term, applied, voters uint64
	if m.kind != kindTerm {
		at = d.u64()
		term = d.u64()
		applied = d.u64()
	}
	if m.kind == kindParallelRead {
		voters = d.u64()
	}

	// A reply of 0 means that this node confirms nothing.
	switch err := d.finish(); {
	case err != nil:
		return err
	case g == nil:
		reply(0)
	case m.kind == kindTerm:
		reply(g.votingTerm())
	default:
		from := serverID(c.from.node, c.from.incarnation)
		g.serveRead(int64(at), reader{id: from, term: term, voters: voters}, func(position int64) {
			// The reader will wait until its own replica reaches the position. raft would tell it
			// of the commit only with the next entry, or after Timings.Commit.
			if index := g.Applied(); position > 0 && applied < index {
				g.tr.notifyOnceCommitted(from, index)
			}
			reply(uint64(position))
		})
	}
	return nil
}

// votingTerm returns this replica's term, or 0 if it may have forgotten a later one (rule 15).
func (g *Group) votingTerm() uint64 {
	r := g.running()
	if r == nil {
		return 0
	}
	if err := g.election.mayVote(); err != nil {
		return 0
	}
	return r.CurrentTerm()
}

// reader is the node on which a read began.
type reader struct {
	id     raft.ServerID
	term   uint64 // of its replica after the read began, or 0
	voters uint64 // the digest of those with which it confirms that term, or 0
}

// serveRead serves a read on the leader.
func (g *Group) serveRead(at int64, from reader, done func(position int64)) {
	sm, ok := g.sm.(Readable)
	term := g.votingTerm()
	if !ok || term == 0 || !g.IsLeader() || !sm.Promise(term, at) {
		done(0)
		return
	}
	witness := from.id
	if from.term == 0 || from.term > term {
		witness = g.log.self
	}
	g.afterStamped(func(err error) {
		position := sm.Position()
		// A proposal with an unknown outcome means that the term has ended.
		if err != nil || !g.IsLeader() || g.running().CurrentTerm() != term {
			done(0)
			return
		}
		voters := g.voterIDs()
		if from.voters != 0 && from.term == term && from.voters == digestOf(voters) {
			done(position)
			return
		}
		g.confirm(term, voters, witness, func() { done(position) }, func() { done(0) })
	})
}

// hedgeAfter is how long a confirmation waits for the voter that responded first last time, before
// it queries the others.
const hedgeAfter = 10 * time.Millisecond

// confirm calls yes if a quorum of the voters is in no later term, and otherwise no. This replica
// and the witness are known to be.
func (g *Group) confirm(term uint64, voters []raft.ServerID, witness raft.ServerID, yes, no func()) {
	others := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool { return id == g.log.self || id == witness })
	spare := int32(len(voters) - (len(voters)/2 + 1)) // voters that may disagree
	missing := int32(len(others)) - spare
	if missing <= 0 {
		yes()
		return
	}

	// Each counter reaches its threshold at most once, and there are too few voters for both to
	// reach theirs. So yes and no are never both called, and neither is called twice.
	var agreed, failed atomic.Int32
	var hedge atomic.Pointer[time.Timer]
	query := func(ids ...raft.ServerID) {
		for _, id := range ids {
			node, incarnation := splitServerID(id)
			g.log.query(node, &message{kind: kindTerm, to: incarnation}, func(theirs uint64) {
				if theirs == 0 || theirs > term {
					if failed.Add(1) == spare+1 {
						no()
					}
				} else if agreed.Add(1) == missing {
					if timer := hedge.Load(); timer != nil {
						timer.Stop()
					}
					g.fastest.Store(&id)
					yes()
				}
			}, uint64(g.id))
		}
	}

	// If one answer is enough, querying every voter would multiply the messages of each read.
	if id := g.fastest.Load(); missing == 1 && id != nil && slices.Contains(others, *id) {
		rest := slices.DeleteFunc(others, func(other raft.ServerID) bool { return other == *id })
		others = []raft.ServerID{*id}
		hedge.Store(time.AfterFunc(hedgeAfter, func() { query(rest...) }))
	}
	query(others...)
}

// waitingRead is a read that waits until a number of stamped proposals have completed.
type waitingRead struct {
	after uint64
	done  func(error)
}

// afterStamped calls done when raft has responded to all proposals that were stamped so far.
func (g *Group) afterStamped(done func(error)) {
	stamped := g.stamped.Load()
	g.mu.Lock()
	err := g.mu.err
	if g.mu.stopping || len(g.mu.reads) >= readsMax {
		err = errors.Join(err, ErrUnavailable)
	}
	waits := err == nil && g.mu.completed < stamped
	if waits {
		g.mu.reads = append(g.mu.reads, waitingRead{after: stamped, done: done})
	}
	g.mu.Unlock()
	if !waits {
		done(err)
	}
}

// completeReads continues the reads that waited for a proposal, or all of them if it has failed.
func (g *Group) completeReads(failed error) {
	var due []waitingRead
	g.mu.Lock()
	g.mu.completed++
	g.mu.reads = slices.DeleteFunc(g.mu.reads, func(r waitingRead) bool {
		ready := failed != nil || r.after <= g.mu.completed
		if ready {
			due = append(due, r)
		}
		return ready
	})
	g.mu.Unlock()
	for _, r := range due {
		r.done(failed)
	}
}
