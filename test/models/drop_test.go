package models

import (
	"math/bits"
	"testing"
)

// dropState models a range that is dropped when it expires. One source has records for it and for a
// newer range, whose rows always reach their tablet. Sleep and wake are single steps here. The
// ledger is that of a quorum: a replica that missed the Close cannot commit a write without one.
//
// Owners have no state except their start offset. Their number is unbounded, and they never stop.
// An owner sends any segment at any time, repeatedly, and may or may not get the response. Its
// catalog may be arbitrarily stale. This covers concurrent owners, lost responses and crashes.
//
// A late record is skipped and counted, until new settings turn late records into dead letters.
type dropState struct {
	tablet      tabletState
	ledger      int8
	rows        records // that readers saw in the old range, before it was dropped
	young       records // that are in the young range
	skipped     records // that were counted as late
	deadLetters records // that are dead letters
	checkpoint  int8
	dropped     int8    // the checkpoint when the range was dropped
	starts      records // a bit for each offset that an owner started at

	noted    int8 // the dead letters' ledger: how far late records were processed
	changed  bool // the new settings are active
	changeAt int8 // from this offset on
}

// records has a bit for each offset.
type records uint8

func (r records) has(offset int8) bool { return r>>offset&1 == 1 }

type tabletState int8

const (
	open tabletState = iota
	closed
	asleep
	gone
)

// dropRules has a switch to break each rule of the protocol.
type dropRules struct {
	end int8    // how many records there are
	old records // those of the old range

	dropAwake     bool // a range is dropped though its tablet is awake
	sleepEarly    bool // a tablet sleeps though its ledger is above the checkpoint
	wakeNever     bool // a late row does not wake a tablet that is about to be dropped
	lateAnyway    bool // an owner does not check whether the checkpoint has passed a late record
	rangeAgain    bool // a dropped range can be recreated
	skipUnnoted   bool // a record is skipped without a note that a settings change would see
	passUndecided bool // an owner advances past all records of a dropped range
}

func (r dropRules) start() dropState { return dropState{starts: 1} }

func (r dropRules) next(s dropState, visit func(dropState, step)) {
	r.retention(s, visit)
	for start := range r.end + 1 {
		if s.starts.has(start) {
			r.sends(s, start, visit)
			r.checkpoints(s, start, visit)
		}
	}
	for o := range r.end {
		if s.tablet == gone && r.old.has(o) && (o >= s.dropped || r.lateAnyway) {
			r.late(s, o, visit)
		}
	}
	if !s.changed {
		s.changed = true
		s.changeAt = max(s.checkpoint, s.ledger, s.noted, int8(bits.Len8(uint8(s.young))))
		visit(s, step{"new settings apply from %d on: late records are dead letters", s.changeAt, 0})
	}
}

// retention visits the steps from an active range to a dropped one.
func (r dropRules) retention(s dropState, visit func(dropState, step)) {
	c := s
	switch {
	case s.tablet == open:
		c.tablet = closed
		visit(c, step{format: "the tablet is closed"})
	case s.tablet == closed && (s.ledger <= s.checkpoint || r.sleepEarly):
		c.tablet = asleep
		visit(c, step{format: "the tablet sleeps"})
	}
	if s.tablet == asleep || s.tablet != gone && r.dropAwake {
		c = s
		c.tablet, c.dropped = gone, s.checkpoint
		visit(c, step{format: "the range is dropped"})
	}
}

// sends visits the outcomes of the entries that an owner may send.
func (r dropRules) sends(s dropState, start int8, visit func(dropState, step)) {
	for first := start; first < r.end; first++ {
		if !r.old.has(first) {
			c := s
			c.young |= 1 << first
			visit(c, step{"record %d is written to the young range", first, 0})
		}
		for next := first + 1; next <= r.end; next++ {
			if c := s; r.write(&c, start, first, next) {
				visit(c, step{"records [%d,%d) are written to the old range", first, next})
			}
		}
	}
	if c := s; r.wake(&c) {
		visit(c, step{"the owner from %d wakes the tablet", start, 0})
	}
}

// write applies an entry. A tablet that was dropped while it was open keeps running for a while on
// nodes with a stale catalog.
func (r dropRules) write(s *dropState, start, first, next int8) bool {
	if s.tablet != open && !(s.tablet == gone && r.dropAwake) || first > max(s.ledger, start) {
		return false
	}
	for o := max(first, s.ledger); o < next; o++ {
		if r.old.has(o) && s.tablet == open {
			s.rows |= 1 << o
		}
	}
	s.ledger = max(s.ledger, next)
	return true
}

// wake lets a tablet accept rows again.
func (r dropRules) wake(s *dropState) bool {
	if s.tablet == gone && r.rangeAgain {
		s.tablet, s.ledger = open, 0
		return true
	}
	if s.tablet != closed && s.tablet != asleep || r.wakeNever {
		return false
	}
	s.tablet = open
	return true
}

// late visits the outcomes of a record whose range was dropped before the checkpoint had passed it.
// The owner takes the checkpoint from the catalog view in which it saw the drop.
func (r dropRules) late(s dropState, o int8, visit func(dropState, step)) {
	c := s
	if s.changed && o >= s.changeAt {
		c.deadLetters |= 1 << o
		visit(c, step{"late record %d is a dead letter", o, 0})
		if !r.skipUnnoted {
			return // the dead letters reject a note from an owner with the old settings
		}
	}
	c = s
	c.skipped |= 1 << o
	if !r.skipUnnoted {
		c.noted = max(c.noted, o+1)
	}
	visit(c, step{"late record %d is skipped", o, 0})
}

// checkpoints visits all checkpoints that an owner may propose, assuming that it got all responses.
func (r dropRules) checkpoints(s dropState, start int8, visit func(dropState, step)) {
	for o := start; o < r.end && r.decided(&s, o); o++ {
		if o >= s.checkpoint {
			c := s
			c.checkpoint = o + 1
			c.starts |= 1 << c.checkpoint
			visit(c, step{"the checkpoint is %d", c.checkpoint, 0})
		}
	}
}

// decided reports whether an owner may count a record as processed.
func (r dropRules) decided(s *dropState, o int8) bool {
	if !r.old.has(o) {
		return s.young.has(o)
	}
	passes := s.tablet == gone && (o < s.checkpoint || r.passUndecided)
	return o < s.ledger || (s.skipped | s.deadLetters).has(o) || passes
}

func (r dropRules) fault(s dropState) string {
	for o := range r.end {
		row, skipped, letter := (s.rows | s.young).has(o), s.skipped.has(o), s.deadLetters.has(o)
		switch {
		case row && letter:
			return "a record was a row, and is a dead letter"
		case row && skipped:
			return "a record was a row, and is counted as late"
		case skipped && letter:
			return "a record is counted as late, and is a dead letter"
		case skipped && s.changed && o >= s.changeAt:
			return "a record is skipped that new settings decide about"
		case !row && !skipped && !letter && o < s.checkpoint:
			return "the checkpoint passed a record that is nowhere"
		}
	}
	if !r.finishes(s) {
		return "a new owner does not get to the end"
	}
	return ""
}

// finishes reports whether a new, undisturbed owner ingests everything.
func (r dropRules) finishes(s dropState) bool {
	for o := s.checkpoint; o < r.end; o++ {
		if r.old.has(o) && s.tablet != gone {
			if s.tablet != open && !r.wake(&s) || !r.write(&s, s.checkpoint, s.checkpoint, o+1) {
				return false
			}
		}
	}
	return true
}

// TestDrop visits every distribution of four records over the ranges.
func TestDrop(t *testing.T) {
	for old := range records(16) {
		mustHold(t, dropRules{end: 4, old: old})
	}
}

func TestDropNeedsEveryRule(t *testing.T) {
	for _, c := range []struct {
		rule, fault string
		without     dropRules
	}{
		{"only ranges that sleep are dropped", "nowhere", dropRules{dropAwake: true}},
		{"a tablet sleeps when the checkpoint has passed its ledger", "was a row", dropRules{sleepEarly: true}},
		{"a late row wakes a tablet that is to be dropped", "to the end", dropRules{wakeNever: true}},
		{"an owner checks whether the checkpoint has passed a late record", "was a row", dropRules{lateAnyway: true}},
		{"a dropped range is never recreated", "was a row", dropRules{rangeAgain: true}},
		{"a record is noted before it is skipped", "late, and is a dead letter", dropRules{skipUnnoted: true}},
		{"an owner passes on below the checkpoint only", "nowhere", dropRules{passUndecided: true}},
	} {
		c.without.end, c.without.old = 3, 0b101
		t.Run(c.rule, func(t *testing.T) { mustBreak(t, c.without, c.fault) })
	}
}
