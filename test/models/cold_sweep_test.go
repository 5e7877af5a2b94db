package models

import "testing"

// sweepState models the proof that a cold rowset's objects are garbage. A cold rowset is one whose
// files are in the bucket instead of on the replicas. The tablet's log has up to three entries:
//
//  1. Rowset 1 is cold. Every replica starts with this entry.
//  2. A Compact replaces it with rowset 2. A replica reads the input to execute that.
//  3. An Offload makes rowset 2 cold.
//
// Replicas 0 and 1 lag arbitrarily, and replica 0 may move to node 2. A replica may install another
// replica's manifest long after it has fetched it. The model has only what is on a replica's disk,
// so a crash is a pause, after which the replica replays its log. It assumes that the truncation of
// a log is durable by the time that the replica answers the sweep.
//
// The sweep may pause between any two steps, as a former leader does. Its requests may arrive at any
// later time, so an object counts as deleted once it has been called garbage.
//
// It would be simpler to read one manifest of a tablet that sleeps without MayLag. But a closed
// tablet accepts a Compact, even while its replicas are stopping, so their rowsets may differ.
type sweepState struct {
	last     int8 // index of the last entry
	replicas [3]sweptReplica
	fetched  fetchedManifest
	fetches  int8

	// The tablet, according to the catalog.
	members numbers // the nodes with a replica, including one that is joining
	wakes   int8
	asleep  bool
	mayLag  bool

	proof   sweepProof
	deleted numbers // the rowsets whose objects were called garbage
}

const (
	compactIndex = 2
	offloadIndex = 3
	joiner       = 2 // the node to which replica 0 moves
	sweepWakes   = 1
	sweepFetches = 1

	bothRowSets numbers = 1<<1 | 1<<compactIndex
)

// sweptManifest is a replica's manifest. The zero value stands for a replica without files.
type sweptManifest struct {
	durable   int8 // the replica replays the entries after this index
	committed int8 // the last entry that it has executed
}

// rowSet returns the only rowset that the manifest lists.
func (m sweptManifest) rowSet() int8 { return min(m.committed, compactIndex) }

type sweptReplica struct {
	sweptManifest
	cut int8 // its log is truncated up to this index
}

// fetchedManifest is a manifest on its way to a replica.
type fetchedManifest struct {
	sweptManifest
	to int8
}

// sweepProof is a sweep in progress. The zero value means that there is none.
type sweepProof struct {
	members numbers // as of its start
	wakes   int8    // likewise
	unasked numbers // the nodes that have not answered yet
	garbage numbers // the rowsets that all answers so far allow it to delete
}

// sweepRules has a switch to break each rule of the protocol.
type sweepRules struct {
	askOne        bool // one replica answers for all, if the tablet sleeps without MayLag
	skipJoiner    bool // a replica that is joining is not asked
	anyIndex      bool // a rowset is garbage although the manifest has not reached its index
	answerEarly   bool // a replica answers although its durable index is below its last compaction
	answerUncut   bool // a replica answers although its log still has its last compaction
	unconfirmed   bool // the sweep does not check afterwards that the replicas are the same
	neverWakes    bool // the sweep does not wake a tablet whose replicas disagree
	deleteInputs  bool // a replica deletes the objects that its compaction has replaced
	deleteOnLeave bool // a replica that has moved deletes its objects with its files
}

func (r sweepRules) start() sweepState {
	first := sweptReplica{sweptManifest: sweptManifest{1, 1}, cut: 1}
	return sweepState{last: 1, replicas: [3]sweptReplica{first, first}, members: 1<<0 | 1<<1}
}

func (r sweepRules) next(s sweepState, visit func(sweepState, step)) {
	c := s
	c.last++
	switch {
	case c.last == compactIndex:
		visit(c, step{format: "log: a compaction replaces the cold rowset 1 with rowset 2"})
	case c.last == offloadIndex && !s.asleep:
		visit(c, step{format: "log: rowset 2 is offloaded"})
	}
	for i := range int8(len(s.replicas)) {
		if s.hasFiles(i) {
			r.executes(s, i, visit)
		}
	}
	r.copies(s, visit)
	r.catalog(s, visit)
	r.sweeps(s, visit)
}

func (s *sweepState) hasFiles(i int8) bool { return s.replicas[i].durable != 0 }

// executes visits the next steps of replica i. It may run although the catalog says that it sleeps.
func (r sweepRules) executes(s sweepState, i int8, visit func(sweepState, step)) {
	now := s.replicas[i]
	if now.committed < s.last {
		c := s
		c.replicas[i].committed++
		if r.deleteInputs && now.committed+1 == compactIndex {
			c.deleted |= 1 << 1
		}
		visit(c, step{"replica %d executes entry %d", i, now.committed + 1})
	}
	if now.durable < now.committed {
		c := s
		c.replicas[i].durable = now.committed
		visit(c, step{"replica %d is durable up to %d", i, now.committed})
	}
	if now.cut < now.durable {
		c := s
		c.replicas[i].cut = now.durable
		visit(c, step{"replica %d truncates its log up to %d", i, now.durable})
	}
}

// copies visits the steps by which a replica gets another's manifest. Tablet.Restore accepts any
// manifest that reaches the replica's durable index. Manager.Repair cannot read that index from a
// damaged manifest, and accepts any that reaches the replica's log.
func (r sweepRules) copies(s sweepState, visit func(sweepState, step)) {
	if f := s.fetched; f != (fetchedManifest{}) {
		c, to := s, s.replicas[s.fetched.to]
		c.fetched = fetchedManifest{}
		if f.durable >= max(to.durable, to.cut) && s.members.has(f.to) {
			c.replicas[f.to] = sweptReplica{sweptManifest: f.sweptManifest, cut: max(to.cut, f.durable)}
			visit(c, step{"replica %d installs the manifest, which has executed entry %d", f.to, f.committed})
		}
		return
	}
	for to := range int8(len(s.replicas)) {
		for from := range int8(len(s.replicas)) {
			if s.fetches == sweepFetches || to == from || !s.members.has(to) || !s.hasFiles(from) {
				continue
			}
			c := s
			c.fetched, c.fetches = fetchedManifest{s.replicas[from].sweptManifest, to}, s.fetches+1
			visit(c, step{"replica %d fetches the manifest of replica %d", to, from})
			if s.hasFiles(to) {
				c.replicas[to] = sweptReplica{cut: s.replicas[to].cut}
				visit(c, step{"replica %d is damaged, and fetches the manifest of replica %d", to, from})
			}
		}
	}
}

// catalog visits each possible next entry of the catalog's log.
func (r sweepRules) catalog(s sweepState, visit func(sweepState, step)) {
	moving := s.members.has(0) && s.members.has(joiner)
	if !s.asleep && !moving {
		c := s
		c.asleep, c.mayLag = true, !s.caughtUp()
		if c.mayLag {
			visit(c, step{format: "catalog: it sleeps, and a replica may lag"})
		} else {
			visit(c, step{format: "catalog: it sleeps without MayLag"})
		}
	}
	if s.asleep && s.wakes < sweepWakes {
		c := s
		c.asleep, c.mayLag, c.wakes = false, false, s.wakes+1
		visit(c, step{format: "catalog: it wakes"})
	}
	if !s.members.has(joiner) {
		c := s
		c.members |= 1 << joiner
		visit(c, step{"catalog: replica %d joins", joiner, 0})
	}
	if moving && s.hasFiles(joiner) {
		c := s
		if r.deleteOnLeave {
			c.deleted |= 1 << s.replicas[0].rowSet()
		}
		c.members, c.replicas[0] = s.members&^(1<<0), sweptReplica{}
		visit(c, step{format: "catalog: replica 0 has left"})
	}
}

// caughtUp reports whether every replica is durable up to the last entry.
func (s *sweepState) caughtUp() bool {
	for i, replica := range s.replicas {
		if s.members.has(int8(i)) && replica.durable != s.last {
			return false
		}
	}
	return true
}

// sweeps visits the next steps of the sweep.
func (r sweepRules) sweeps(s sweepState, visit func(sweepState, step)) {
	if s.proof == (sweepProof{}) {
		c := s
		if r.begin(&c) {
			visit(c, step{format: "the sweep begins"})
		}
		return
	}
	for i := range int8(len(s.replicas)) {
		if c := s; s.proof.unasked.has(i) && r.ask(&c, i) {
			visit(c, step{"replica %d tells the sweep that it has rowset %d", i, s.replicas[i].rowSet()})
		}
	}
	if s.proof.unasked == 0 {
		c := s
		r.conclude(&c)
		visit(c, step{format: "the sweep deletes what it has proved to be garbage"})
	}
}

func (r sweepRules) begin(s *sweepState) bool {
	s.proof = sweepProof{members: s.members, wakes: s.wakes, unasked: s.members, garbage: bothRowSets}
	if r.skipJoiner && s.members.has(0) {
		s.proof.unasked &^= 1 << joiner
	}
	return s.asleep && !s.mayLag
}

// ask adds the answer of replica i to the proof. A replica answers only if it can never return to
// an older manifest, which is so once its log begins after everything that it has executed.
func (r sweepRules) ask(s *sweepState, i int8) bool {
	replica := s.replicas[i]
	durable := replica.durable == replica.committed
	truncated := replica.cut == replica.durable
	if !s.hasFiles(i) || !durable && !r.answerEarly || !truncated && !r.answerUncut {
		return false
	}
	s.proof.garbage &^= 1 << replica.rowSet()
	if replica.committed < compactIndex && !r.anyIndex {
		s.proof.garbage &^= 1 << compactIndex
	}
	s.proof.unasked &^= 1 << i
	if r.askOne {
		s.proof.unasked = 0
	}
	return true
}

// conclude ends a sweep that has all answers. It reads the catalog through its log.
func (r sweepRules) conclude(s *sweepState) {
	if s.proof.members == s.members && s.proof.wakes == s.wakes || r.unconfirmed {
		s.deleted |= s.proof.garbage
	}
	s.proof = sweepProof{}
}

func (r sweepRules) fault(s sweepState) string {
	for i, replica := range s.replicas {
		if s.hasFiles(int8(i)) && replica.rowSet() == 1 && s.deleted.has(1) {
			return "a replica needs the objects of rowset 1, which are deleted"
		}
	}
	switch {
	case s.last == offloadIndex && s.deleted.has(compactIndex):
		return "the log makes rowset 2 cold, but its objects are deleted"
	case s.last >= compactIndex && !r.cleansUp(s):
		return "garbage remains"
	}
	return ""
}

// cleansUp reports whether the objects of rowset 1 are deleted once nothing else happens. Replicas
// catch up only while the tablet is awake. The catalog wakes it for MayLag, a move or a repair.
func (r sweepRules) cleansUp(s sweepState) bool {
	awake := !s.asleep || s.mayLag
	for i := range int8(len(s.replicas)) {
		awake = awake || s.members.has(i) && !s.hasFiles(i)
	}
	if !awake && r.sweepAll(&s) {
		return true
	}
	if !awake && r.neverWakes {
		return false
	}
	for i := range s.replicas {
		s.replicas[i] = sweptReplica{sweptManifest: sweptManifest{s.last, s.last}, cut: s.last}
	}
	s.asleep, s.mayLag = true, false
	return r.sweepAll(&s)
}

// sweepAll runs a whole sweep of a sleeping tablet, and reports whether rowset 1 is then deleted.
func (r sweepRules) sweepAll(s *sweepState) bool {
	r.begin(s)
	for i := range int8(len(s.replicas)) {
		s.replicas[i].durable, s.replicas[i].cut = s.replicas[i].committed, s.replicas[i].committed // as when it stops
		if s.proof.unasked.has(i) && !r.ask(s, i) {
			return false
		}
	}
	r.conclude(s)
	return s.deleted.has(1)
}

func TestColdSweep(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	mustHold(t, sweepRules{})
}

func TestColdSweepNeedsEveryRule(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range []struct {
		without, fault string
		rules          sweepRules
	}{
		{"every replica is asked", "a replica needs", sweepRules{askOne: true}},
		{"a joining replica is asked too", "a replica needs", sweepRules{skipJoiner: true}},
		{"a manifest says nothing about later rowsets", "rowset 2", sweepRules{anyIndex: true}},
		{"a replica answers when its compactions are durable", "a replica needs", sweepRules{answerEarly: true}},
		{"a replica answers when its log is truncated", "a replica needs", sweepRules{answerUncut: true}},
		{"the catalog confirms the replicas afterwards", "a replica needs", sweepRules{unconfirmed: true}},
		{"a tablet whose replicas disagree is woken", "garbage remains", sweepRules{neverWakes: true}},
		{"a compaction deletes no objects", "a replica needs", sweepRules{deleteInputs: true}},
		{"a move deletes no objects", "a replica needs", sweepRules{deleteOnLeave: true}},
	} {
		t.Run(c.without, func(t *testing.T) { mustBreak(t, c.rules, c.fault) })
	}
}
