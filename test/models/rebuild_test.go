package models

import "testing"

// rebuildState models the rebuild of a table with two keys. A row's new key is its value, so an
// update moves it, and two rows can collide. A sleeping tablet reads like any other.
//
// Leaders have no state: any write of any pass that has begun may arrive at any time, repeatedly.
// This covers crashes, lost responses and replaced leaders. An owner that was replaced may likewise
// resend any record. A direct write changes a row as a record does, and switchState models how those end.
type rebuildState struct {
	old      [2]int8 // the value of each old key; 0 if it has no row
	hidden   [3]int8 // for each value, 1 + the old key of its row, or 0
	records  int8    // applied to the old table
	boundary int8    // of the cut: the records below it must still be applied
	passes   [4][2]int8
	pass     int8 // passes[pass] is the old table as of the current pass
	next     int8 // the catalog's progress; a pass has two deletes, and then two inserts
	ledger   int8 // of the hidden table
	checked  bool
	cut      bool
	final    bool
	swapped  bool
}

// rebuildRules has a switch to break each rule of the protocol.
type rebuildRules struct {
	topic [3][2]int8 // key and value

	noCut, earlyFinal, noDeletes, noLedger, noCount, routeByName bool
}

func (r rebuildRules) start() rebuildState { return rebuildState{checked: true} }

func (r rebuildRules) next(s rebuildState, visit func(rebuildState, step)) {
	if !s.swapped && int(s.records) < len(r.topic) && (!s.cut || s.records < s.boundary || r.noCut) {
		c := s
		c.old[r.topic[s.records][0]] = r.topic[s.records][1]
		c.records++
		visit(c, step{"record %d is applied", s.records, 0})
	}
	for o := range s.records {
		c := s
		if s.swapped && r.routeByName && r.topic[o][1] != 0 {
			c.hidden[r.topic[o][1]] = 1 + r.topic[o][0]
			visit(c, step{"a replaced owner resends record %d", o, 0})
		}
	}
	for o := range min(s.next+1, 4*s.pass) {
		if o >= s.ledger || r.noLedger {
			visit(r.write(s, o), step{"write %d of the copy arrives", o, 0})
		}
	}
	r.commands(s, visit)
}

func (r rebuildRules) write(s rebuildState, offset int8) rebuildState {
	key := offset % 2
	switch before, after := s.passes[offset/4][key], s.passes[offset/4+1][key]; {
	case before == after:
	case offset%4 < 2 && !r.noDeletes:
		s.hidden[before] = 0
	case offset%4 >= 2 && after != 0:
		s.hidden[after] = 1 + key
	}
	s.ledger = max(s.ledger, offset+1)
	return s
}

// commands visits the changes of the catalog. A failed check leads nowhere: the rebuild stops.
func (r rebuildRules) commands(s rebuildState, visit func(rebuildState, step)) {
	c, at := s, s.passes[s.pass]
	switch {
	case s.swapped:
	case s.next < s.ledger:
		c.next++
		visit(c, step{"the progress is %d", c.next, 0})
	case !s.checked:
		if s.next == 4*s.pass && (countRows(s.hidden[:]) == countRows(at[:]) || r.noCount) {
			c.checked, c.swapped = true, s.final
			visit(c, step{"pass %d is checked", s.pass, 0})
		}
	default:
		for c.boundary = s.records; !s.cut && int(c.boundary) <= len(r.topic); c.boundary++ {
			c.cut = true
			visit(c, step{"the cut is at %d", c.boundary, 0})
		}
		c = s
		if int(s.pass) < len(s.passes)-1 && (s.records >= s.boundary || r.earlyFinal) {
			c.pass++
			c.passes[c.pass], c.checked, c.final = s.old, false, s.cut
			visit(c, step{"pass %d begins", c.pass, 0})
		}
	}
}

func countRows(values []int8) (n int8) {
	for _, v := range values {
		n += min(v, 1)
	}
	return n
}

func (r rebuildRules) fault(s rebuildState) string {
	if at := s.passes[s.pass]; s.next == 4*s.pass && countRows(s.hidden[:]) > countRows(at[:]) {
		return "the copy has a row that was replaced or deleted"
	}
	for key, value := range s.old {
		if s.swapped && value != 0 && s.hidden[value] != int8(1+key) {
			return "the new table lacks an acknowledged row"
		}
	}
	return ""
}

// TestRebuild visits every topic of three records.
func TestRebuild(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for n := range 6 * 6 * 6 {
		var r rebuildRules
		for i := range r.topic {
			r.topic[i], n = [2]int8{int8(n % 2), int8(n / 2 % 3)}, n/6
		}
		mustHold(t, r)
	}
}

func TestRebuildNeedsEveryRule(t *testing.T) {
	for _, c := range []struct {
		rule, fault string
		without     rebuildRules
	}{
		{"the connectors pause for the final pass", "lacks", rebuildRules{noCut: true}},
		{"the final pass waits for the cut", "lacks", rebuildRules{earlyFinal: true}},
		{"a pass deletes what was replaced", "replaced", rebuildRules{noDeletes: true}},
		{"the ledger deduplicates the copy", "replaced", rebuildRules{noLedger: true}},
		{"both tables are counted", "lacks", rebuildRules{noCount: true}},
		{"an owner is bound to its table", "replaced", rebuildRules{routeByName: true}},
	} {
		c.without.topic = [3][2]int8{{0, 1}, {0, 2}, {1, 2}}
		t.Run(c.rule, func(t *testing.T) { mustBreak(t, c.without, c.fault) })
	}
}
