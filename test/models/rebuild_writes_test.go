package models

import "testing"

// switchState models the direct writes of a table during its rebuild. A put increments one counter in each
// of two tablets, and a named write increments a third counter. A pass copies the totals in one step,
// because rebuildState models how it does that.
//
// An entry that was sent may arrive at any time, and the named write may be retried at any time.
type switchState struct {
	old, copied [3]int8 // the totals in the old table, and in the one that replaces it
	floors      [2]int8 // of the old tablets

	// The catalog.
	epoch                  int8 // of the puts that it admits
	paused, final, swapped bool
	resumed                int8
	begun, finished        bool // the named write

	admitted  bool    // the put has a view
	putEpoch  int8    // of that view
	putsToNew bool    // that view has the swap
	applied   [2]bool // the rows of the put that a tablet has acknowledged
	fenced    [2]bool // those that a tablet has rejected in this attempt

	ledgers [2]bool // the old and the new table have the named write
}

// switchRules has a switch to break each rule of the protocol.
type switchRules struct {
	noFence, sameEpoch, admitsPuts, beginsWrites, noWait, staysFinal, resendsAll, forgetsWriters bool
}

func (switchRules) start() switchState { return switchState{} }

func (r switchRules) next(s switchState, visit func(switchState, step)) {
	r.put(s, visit)
	r.namedWrite(s, visit)
	if !s.swapped {
		r.rebuild(s, visit)
	}
}

func (r switchRules) put(s switchState, visit func(switchState, step)) {
	isAnswered := func(row int) bool { return s.applied[row] || s.fenced[row] }
	startsAgain := isAnswered(0) && isAnswered(1) && s.fenced != [2]bool{}
	if (!s.admitted || startsAgain) && (!s.paused || r.admitsPuts) {
		c := s
		c.admitted, c.putEpoch, c.putsToNew, c.fenced = true, s.epoch, s.swapped, [2]bool{}
		if r.resendsAll {
			c.applied = [2]bool{}
		}
		visit(c, step{"the put is admitted in epoch %d", s.epoch, 0})
	}

	for row := range int8(2) {
		c := s
		switch {
		case !s.admitted || isAnswered(int(row)):
			continue
		case s.putsToNew:
			c.copied[row]++
			c.applied[row] = true
		case s.putEpoch < s.floors[row]:
			c.fenced[row] = true
		default:
			c.old[row]++
			c.applied[row] = true
		}
		visit(c, step{"row %d of the put arrives", row, 0})
	}
}

func (r switchRules) namedWrite(s switchState, visit func(switchState, step)) {
	c := s
	table, totals := 0, &c.old
	if s.swapped {
		table, totals = 1, &c.copied
	}
	switch {
	case s.finished, !s.begun && s.paused && !r.beginsWrites:
	case !s.begun:
		c.begun = true
		visit(c, step{format: "the named write begins"})
	case !s.ledgers[table]:
		totals[2]++
		c.ledgers[table] = true
		visit(c, step{format: "the row of the named write arrives"})
	default:
		c.finished = true
		visit(c, step{format: "the named write is finished"})
	}
}

func (r switchRules) rebuild(s switchState, visit func(switchState, step)) {
	if !s.final {
		c := s
		c.copied = s.old
		visit(c, step{format: "a pass copies the totals"})
	}

	// A replaced leader may send a fence at any time.
	for tablet := range int8(2) {
		c := s
		c.floors[tablet] = s.epoch
		visit(c, step{"tablet %d is fenced", tablet, 0})
	}

	c := s
	isFenced := r.noFence || s.floors == [2]int8{s.epoch, s.epoch}
	isUnfinished := s.begun && !s.finished
	switch {
	case !s.paused:
		c.paused = true
		if !r.sameEpoch {
			c.epoch++
		}
		visit(c, step{format: "the writes pause"})
	case !s.final && isFenced && (!isUnfinished || r.noWait):
		c.copied, c.final = s.old, true
		visit(c, step{format: "the final pass copies the totals"})
	case s.final:
		c.swapped, c.paused = true, false
		if r.forgetsWriters {
			c.begun, c.finished = false, false
		}
		visit(c, step{format: "the tables are swapped"})
	}

	if s.paused && s.resumed < 2 {
		c = s
		c.paused, c.final = false, s.final && r.staysFinal
		c.resumed++
		visit(c, step{format: "a request ends the pause"})
	}
}

func (switchRules) fault(s switchState) string {
	totals := s.old
	if s.swapped {
		totals = s.copied
	}
	for i, isAcknowledged := range []bool{s.applied[0], s.applied[1], s.finished} {
		if totals[i] > 1 {
			return "an increment is counted twice"
		}
		if isAcknowledged && totals[i] == 0 {
			return "an acknowledged increment is lost"
		}
	}
	return ""
}

func TestRebuildWithDirectWrites(t *testing.T) { mustHold(t, switchRules{}) }

func TestRebuildWithDirectWritesNeedsEveryRule(t *testing.T) {
	for _, c := range []struct {
		rule, fault string
		without     switchRules
	}{
		{"the final pass follows the fences", "lost", switchRules{noFence: true}},
		{"a pause raises the epoch", "lost", switchRules{sameEpoch: true}},
		{"a pause admits no put", "lost", switchRules{admitsPuts: true}},
		{"no named write begins in a pause", "increment", switchRules{beginsWrites: true}},
		{"the final pass waits for named writes", "increment", switchRules{noWait: true}},
		{"a pass is not final after writes have resumed", "lost", switchRules{staysFinal: true}},
		{"a put resends only its fenced rows", "twice", switchRules{resendsAll: true}},
		{"the new table takes over the writers", "twice", switchRules{forgetsWriters: true}},
	} {
		t.Run(c.rule, func(t *testing.T) { mustBreak(t, c.without, c.fault) })
	}
}
