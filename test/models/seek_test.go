package models

// A connector is paused, moved and resumed, while owners are replaced, tablets sleep and the
// catalog's leader changes.

import "testing"

const seekRecords = 3 // record i belongs to tablet i%2

// seekRules lists the rules that can be switched off.
type seekRules struct {
	pauseUnfenced bool // a pause fences no owner
	readEarly     bool // the leader reads a ledger without fencing its tablet
	cutUnfinished bool // a cut counts as complete before the checkpoint has reached it
	passCut       bool // owners of a paused connector decide any record
	sharedLedger  bool // all runs use the same ledger position
	seekUnfenced  bool // a seek fences no owner
	wakeUnfenced  bool // a woken tablet keeps its old floor
	anyCheckpoint bool // the catalog accepts the checkpoint of an earlier run
	gapLater      bool // the new run starts before its gap is written
}

type seekState struct {
	paused, cutting, pending, wasPaused bool
	version, boundary, checkpoint       int8
	run, skippedFrom, begun             int8
	gapWritten                          bool

	tablets [2]struct {
		floor    int8
		ledger   [2]int8 // by run
		asleep   bool
		prepared bool // by the current leader
	}
	held    int8 // the highest ledger that the current leader has read
	owners  [2]seekOwner
	applied [2][seekRecords]bool // by run
	flaw    string
}

// seekOwner keeps the catalog's state from its start, for any length of time.
type seekOwner struct {
	version, run, limit int8
	next                [2]int8 // its next record for each tablet
}

func (seekRules) start() seekState { return seekState{} }

func (s *seekState) floor() int8 {
	if s.pending {
		return s.version + 1
	}
	return s.version
}

func (r seekRules) next(s seekState, visit func(seekState, step)) {
	r.operate(s, visit)
	r.lead(s, visit)
	for i := range int8(2) {
		r.own(s, i, visit)
	}
	if t := &s.tablets[0]; t.asleep {
		t.asleep = false
		if !r.wakeUnfenced {
			t.floor = s.floor()
		}
		visit(s, step{format: "tablet 0 wakes"})
	} else if t.ledger[s.run] <= s.checkpoint {
		t.asleep = true
		visit(s, step{format: "tablet 0 sleeps"})
	}
}

// operate pauses once, and may seek once, even if the cut is incomplete.
func (r seekRules) operate(s seekState, visit func(seekState, step)) {
	if !s.wasPaused {
		s.wasPaused, s.paused, s.cutting, s.pending = true, true, !r.pauseUnfenced, !r.pauseUnfenced
		visit(s, step{format: "pause"})
		return
	}
	for to := int8(0); to <= seekRecords && s.paused && !s.pending && s.run == 0; to++ {
		c := s
		c.run, c.skippedFrom, c.begun, c.checkpoint, c.boundary, c.pending = 1, s.checkpoint, to, to, 0, !r.seekUnfenced
		visit(c, step{"seek to %d", to, 0})
	}
	s.paused = false
	visit(s, step{format: "resume"})
}

func (r seekRules) lead(s seekState, visit func(seekState, step)) {
	if !s.pending {
		return
	}
	c, ready := s, s.run == 0 || s.gapWritten || r.gapLater
	c.gapWritten = s.run > 0
	visit(c, step{format: "the leader writes the gap"})
	for i, t := range s.tablets {
		if t.prepared {
			continue
		}
		c, ready = s, false
		c.tablets[i].prepared = true
		if !t.asleep {
			c.held = max(s.held, t.ledger[s.run])
			if !r.readEarly {
				c.tablets[i].floor = s.floor()
			}
		}
		visit(c, step{"the leader prepares tablet %d, unless it sleeps", int8(i), 0})
	}
	c = s
	c.held, c.tablets[0].prepared, c.tablets[1].prepared = 0, false, false
	visit(c, step{format: "the leader changes"})
	if ready {
		c.version, c.pending, c.cutting, c.boundary = s.floor(), false, false, max(s.held, s.checkpoint)
		visit(c, step{"the version is active from %d", c.boundary, 0})
	}
}

func (r seekRules) own(s seekState, i int8, visit func(seekState, step)) {
	if !s.pending && (i == 0 || s.run == 0) { // owner 1 is the one that hangs through the seek
		c, at := s, s.checkpoint
		c.owners[i] = seekOwner{s.version, s.run, seekRecords, [2]int8{at + at%2, at + 1 - at%2}}
		if s.paused && !r.passCut {
			c.owners[i].limit = s.boundary
		}
		visit(c, step{"owner %d starts at %d", i, at})
	}
	o := s.owners[i]
	if o.run == s.run || r.anyCheckpoint {
		c := s
		c.checkpoint = max(s.checkpoint, min(o.next[0], o.next[1]))
		visit(c, step{"owner %d raises the checkpoint to %d", i, c.checkpoint})
	}
	for k, record := range o.next {
		c := s
		t := &c.tablets[k]
		if record >= o.limit || t.asleep || o.version < t.floor {
			continue
		}
		if record >= t.ledger[o.run] && (record >= t.ledger[0] || !r.sharedLedger) {
			if c.applied[o.run][record] {
				c.flaw = "a run applies a record twice"
			} else if o.run < s.run && !s.pending {
				c.flaw = "an ended run adds a row"
			}
			c.applied[o.run][record], t.ledger[o.run] = true, record+1
		}
		c.owners[i].next[k] += 2
		visit(c, step{"owner %d sends record %d", i, record})
	}
}

func (r seekRules) fault(s seekState) string {
	if s.flaw != "" {
		return s.flaw
	}
	cut := s.paused && !s.cutting && (s.checkpoint >= s.boundary || r.cutUnfinished)
	for i := range int8(seekRecords) {
		switch applied := s.applied[s.run][i]; {
		case cut && applied && i >= s.checkpoint:
			return "a row is beyond the cut"
		case !applied && s.begun <= i && i < s.checkpoint:
			return "a record below the checkpoint is lost"
		case s.skippedFrom <= i && i < s.begun && !s.pending && !s.gapWritten:
			return "a skipped record has no gap"
		}
	}
	return ""
}

func TestSeek(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	mustHold(t, seekRules{})
}

func TestSeekNeedsEveryRule(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range []struct {
		rule, fault string
		without     seekRules
	}{
		{"a pause announces a version", "beyond the cut", seekRules{pauseUnfenced: true}},
		{"a ledger is read after its fence", "beyond the cut", seekRules{readEarly: true}},
		{"owners finish up to the boundary", "beyond the cut", seekRules{cutUnfinished: true}},
		{"owners stop at the boundary", "beyond the cut", seekRules{passCut: true}},
		{"each run has its own ledger", "is lost", seekRules{sharedLedger: true}},
		{"a seek announces a version", "ended run", seekRules{seekUnfenced: true}},
		{"a tablet is fenced when it wakes", "ended run", seekRules{wakeUnfenced: true}},
		{"checkpoints name their run", "is lost", seekRules{anyCheckpoint: true}},
		{"the gap precedes the run", "no gap", seekRules{gapLater: true}},
	} {
		t.Run(c.rule, func(t *testing.T) { mustBreak(t, c.without, c.fault) })
	}
}
