package models

import "testing"

// sleepState models a tablet that sleeps and wakes. Its log is what a quorum has committed. Its
// leader may use any past view of the catalog, and its clock may be slow or fast. Close, Sleep,
// Wake and Open may be delayed, lost or duplicated. One replica lags arbitrarily, may miss a
// sleep, and cannot catch up during one. Reads occur at any time, on any node.
type sleepState struct {
	// The tablet, according to its log.
	rows   [2]int8 // the timestamps of the acknowledged rows, ascending; 0: not written yet
	last   int8    // timestamp of the last entry
	closed int8    // the number of the Close that it is closed by, from 1; 0 if it is open
	closes int8    // how many there were
	opened int8    // the number of the last Open

	// The tablet, according to the catalog.
	wakes  int8                 // how often it was woken
	woken  [sleepWakes + 2]int8 // by wake: the catalog's clock then
	asleep content              // zero: awake
	clock  int8                 // the catalog's clock
	drop   int8                 // that clock when the range was dropped; 0 if it exists

	sent    sleepCommand // a Sleep in flight
	known   content      // readOldCatalog: what some node still believes
	replica replica      // the one that lags
	read    sleepRead
}

const (
	sleepWakes = 2 // maximum number of wakes
	sleepTime  = 7 // nothing happens after this time
)

// content is the catalog's summary of a sleeping tablet.
type content struct {
	closed int8 // by which Close
	last   int8 // timestamp of the last entry then
	behind bool // the replica that lags did not have the Close
}

type sleepCommand struct {
	wakes   int8
	content content
}

// replica is how far a replica has applied the log.
type replica struct{ rows, last, closed int8 }

// sleepRead is a read, and then its result, which must stay valid.
type sleepRead struct {
	phase  readPhase
	at     int8 // its timestamp
	rows   int8 // rows acknowledged before it began; once answered, the rows that it returned
	told   bool // the catalog's clock has reached its timestamp
	asked  bool // the tablet's log has reached its timestamp
	closed int8 // answered: the Close of the content that was read; 0: the tablet was awake
	less   bool // answered: without the range, which was dropped
}

type readPhase int8

const (
	noRead readPhase = iota
	settling
	answered
)

// sleepRules has a switch to break each rule of the protocol.
type sleepRules struct {
	closedTakesRows bool
	closedTwice     bool // a closed tablet can be closed again
	sleepOld        bool // a Sleep counts although the tablet was woken since
	sleepOfCatalog  bool // a Sleep has the catalog's number, and not that of the tablet's last Open
	sleepOnAll      bool // a tablet sleeps only when all replicas have the Close
	behindUnnoted   bool // the catalog does not record that a replica missed the sleep
	behindStays     bool // no tablet is woken for a replica that missed its sleep
	wakeOld         bool // a Wake counts although the tablet was woken since
	wakeAsleepOnly  bool // a closed tablet can only be woken when it sleeps
	openOld         bool // an Open counts although the tablet was closed again since
	openWithoutTime bool // an Open does not raise the tablet's time to that of the Wake
	readAtOwnTime   bool // a read does not go up to the last row of a tablet that sleeps
	readOldCatalog  bool // a read believes what its node knew of the catalog before
	readUntold      bool // the catalog is not told when a read's timestamp is raised
	readUnasked     bool // a read counts a tablet as advanced although it slept at the time
	readAfterDrop   bool // a read at exactly the time of the drop does not see the range
	readAnyReplica  bool // a replica serves a read without checking its progress
}

func (r sleepRules) start() sleepState { return sleepState{} }

func (r sleepRules) next(s sleepState, each func(sleepState, step)) {
	visit := func(c sleepState, by step) { each(r.tidy(c), by) }
	if s.last < sleepTime {
		r.logs(s, visit)
	}
	r.catalog(s, visit)
	r.reads(s, visit)
	if now := (replica{s.written(), s.last, s.closed}); s.replica != now && s.asleep == (content{}) {
		s.replica = now
		visit(s, step{format: "the last replica catches up"})
	}
}

// tidy clears irrelevant state, so that more states compare equal.
func (r sleepRules) tidy(s sleepState) sleepState {
	if s.sent.wakes < s.wakes && !r.sleepOld {
		s.sent = sleepCommand{}
	}
	for wake := range s.opened + 1 {
		if !r.openOld {
			s.woken[wake] = 0
		}
	}
	return s
}

// written returns how many rows were acknowledged.
func (s *sleepState) written() int8 { return s.rowsAt(sleepTime * 2) }

// rowsAt returns how many rows were acknowledged with a timestamp up to at.
func (s *sleepState) rowsAt(at int8) (n int8) {
	for _, t := range s.rows {
		if t > 0 && t <= at {
			n++
		}
	}
	return n
}

// logs visits each possible next entry of the tablet's log.
func (r sleepRules) logs(s sleepState, visit func(sleepState, step)) {
	if n := s.written(); int(n) < len(s.rows) && (s.closed == 0 || r.closedTakesRows) {
		for _, ahead := range []int8{1, 3} { // how far the leader's clock is ahead of the last entry
			c := s
			c.last += ahead
			c.rows[n] = c.last
			visit(c, step{"log: row %d, at %d", n + 1, c.last})
		}
	}
	if c := s; s.closes <= sleepWakes && r.close(&c) {
		visit(c, step{"log: close after wake %d, at %d", c.opened, c.last})
	}
	for wake := int8(1); wake <= s.wakes; wake++ {
		if c := s; r.open(&c, wake) {
			visit(c, step{"log: open for wake %d, at %d", wake, c.last})
		}
	}
}

func (r sleepRules) close(s *sleepState) bool {
	if s.closed != 0 && !r.closedTwice {
		return false
	}
	s.last++
	s.closes++
	s.closed = s.closes
	return true
}

func (r sleepRules) open(s *sleepState, wake int8) bool {
	if s.closed == 0 || wake <= s.opened && !r.openOld {
		return false
	}
	s.closed, s.opened = 0, wake
	s.last++
	if !r.openWithoutTime {
		s.last = max(s.last, s.woken[wake])
	}
	return true
}

// catalog visits each possible next entry of the catalog's log.
func (r sleepRules) catalog(s sleepState, visit func(sleepState, step)) {
	if c := s; r.send(&c) && c.sent != s.sent {
		visit(c, step{"the leader sends sleep, after wake %d", c.sent.wakes, 0})
	}
	if c := s; r.sleep(&c) {
		visit(c, step{format: "catalog: it sleeps"})
	}
	if s.asleep != (content{}) && s.drop == 0 {
		c := s
		c.drop = s.clock
		visit(c, step{"catalog: its range is dropped at %d", c.drop, 0})
	}
	if c := s; s.wakes < sleepWakes && r.wake(&c) {
		visit(c, step{"catalog: wake %d for a late row, at %d", c.wakes, c.clock})
	}
}

// send creates the Sleep that the leader would send now.
func (r sleepRules) send(s *sleepState) bool {
	behind := s.replica.closed != s.closed
	if s.closed == 0 || behind && r.sleepOnAll {
		return false
	}
	s.sent = sleepCommand{s.opened, content{s.closed, s.last, behind && !r.behindUnnoted}}
	if r.sleepOfCatalog {
		s.sent.wakes = s.wakes
	}
	return true
}

func (r sleepRules) sleep(s *sleepState) bool {
	if s.sent == (sleepCommand{}) || s.asleep != (content{}) || s.wakes != s.sent.wakes && !r.sleepOld {
		return false
	}
	s.asleep, s.clock = s.sent.content, max(s.clock, s.sent.content.last)
	if r.readOldCatalog {
		s.known = s.asleep
	}
	return true
}

// wake applies the Wake of a node that has a row. Either its catalog says that the tablet sleeps,
// or the tablet rejected the row and returned the number of its last Open.
func (r sleepRules) wake(s *sleepState) bool {
	rejected := s.closed != 0 && (s.opened == s.wakes || r.wakeOld)
	if s.drop != 0 || s.asleep == (content{}) && (!rejected || r.wakeAsleepOnly) {
		return false
	}
	s.wakes++
	s.woken[s.wakes], s.asleep = s.clock, content{}
	return true
}

// reads visits the possible next steps of a read. It may use the tablet's log although the tablet
// sleeps, if its node and a quorum of the replicas do not know that yet.
func (r sleepRules) reads(s sleepState, visit func(sleepState, step)) {
	if s.read.phase != settling {
		c := s
		c.read = sleepRead{phase: settling, at: 1, rows: s.written()}
		visit(c, step{format: "a read of now begins"})
		if s.known != (content{}) {
			c.answer(s.known)
			visit(c, step{"a read of now at %d, on a node that has not heard of the wake", c.read.at, 0})
		}
		c = s
		if s.read.phase == answered && s.asleep.closed != 0 && s.asleep.closed != s.read.closed {
			c.read.closed = s.asleep.closed
			visit(c, step{"another read as of %d finds it asleep", c.read.at, 0})
		}
		return
	}
	if s.read.at < s.clock+2 && s.clock+2 <= sleepTime {
		c := s
		c.read.at, c.read.asked, c.read.told = s.clock+2, false, s.read.told && r.readUntold
		visit(c, step{"the time of the read is %d, by its own clock or by another tablet", c.read.at, 0})
	}
	if max(s.last+1, s.read.at) <= sleepTime {
		c := s
		c.last = max(s.last+1, s.read.at)
		c.read.told = s.read.told && (c.last == s.read.at || r.readUntold)
		c.read.at, c.read.asked = c.last, true
		if c.read.told {
			c.answer(content{})
		}
		visit(c, step{"log: the read is at %d", c.last, 0})
	}
	if s.asleep != (content{}) && r.readUnasked {
		c := s
		c.read.asked = true
		visit(c, step{format: "the read cannot use the log, because the tablet sleeps"})
	}
	c := s
	c.clock, c.read.told = max(s.clock, s.read.at), true
	if s.read.told && r.readUntold {
		c.clock = s.clock
	}
	switch {
	case s.asleep != (content{}):
		if r.readAtOwnTime {
			c.answer(content{closed: s.asleep.closed})
		} else {
			c.answer(s.asleep)
		}
		c.read.less = !r.sees(&c)
		visit(c, step{"catalog: the read is at %d, the tablet sleeps", c.read.at, 0})
	case s.read.asked:
		c.answer(content{})
		visit(c, step{"catalog: the read is at %d, the tablet is awake", c.read.at, 0})
	default:
		visit(c, step{"catalog: the read is at %d, the tablet must be asked", c.read.at, 0})
	}
}

// answer completes a read. of is the catalog's summary of a sleeping tablet.
func (s *sleepState) answer(of content) {
	before, at := s.read.rows, max(s.read.at, of.last)
	s.read = sleepRead{phase: answered, at: at, rows: s.rowsAt(at), closed: of.closed}
	if s.read.rows < before {
		s.read.rows = -1
	}
}

// sees reports whether the range is visible at the read's timestamp.
func (r sleepRules) sees(s *sleepState) bool {
	return s.drop == 0 || s.read.at < s.drop || s.read.at == s.drop && !r.readAfterDrop
}

func (r sleepRules) fault(s sleepState) string {
	if a := s.read; a.phase == answered {
		answers := a.closed != 0 && a.closed == s.replica.closed || s.replica.last >= a.at || r.readAnyReplica
		switch {
		case a.less == r.sees(&s):
			return "the range comes or goes when a read is repeated"
		case a.rows < 0:
			return "a read of now misses a row that was acknowledged before"
		case a.rows != s.rowsAt(a.at):
			return "a read finds another row when it is repeated"
		case answers && a.rows > s.replica.rows:
			return "a replica answers that lacks a row"
		}
	}
	switch {
	case s.asleep.closed != 0 && s.closed != 0 && s.asleep.closed != s.replica.closed && !s.asleep.behind:
		return "the tablet sleeps, and a replica that counts as complete cannot answer alone"
	case s.drop == 0 && !r.takesRow(s):
		return "a late row is rejected forever"
	case !r.fallsAsleep(s):
		return "the tablet is idle, but does not fall asleep"
	case s.drop == 0 && s.asleep.behind && !r.catchesUp(s):
		return "a replica stays behind"
	}
	return ""
}

// takesRow reports whether the tablet eventually accepts a late row. The row's source keeps it
// awake in the meantime.
func (r sleepRules) takesRow(s sleepState) bool {
	if s.closed != 0 && (s.wakes == s.opened || s.asleep != (content{})) && !r.wake(&s) {
		return false
	}
	return s.closed == 0 || r.open(&s, s.wakes)
}

// fallsAsleep reports whether an idle tablet sleeps after the next Close, even if a replica is down.
func (r sleepRules) fallsAsleep(s sleepState) bool {
	if s.asleep != (content{}) {
		return true
	}
	if s.wakes > s.opened {
		r.open(&s, s.wakes)
	}
	r.close(&s)
	return r.send(&s) && r.sleep(&s)
}

// catchesUp reports whether a replica that missed the sleep is complete after the next one.
func (r sleepRules) catchesUp(s sleepState) bool {
	if r.behindStays || !r.wake(&s) {
		return false
	}
	r.open(&s, s.wakes)
	r.close(&s)
	s.replica.closed = s.closed
	return r.send(&s) && r.sleep(&s) && !s.asleep.behind
}

func TestSleep(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	mustHold(t, sleepRules{})
}

func TestSleepNeedsEveryRule(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range []struct {
		without, fault string
		rules          sleepRules
	}{
		{"a closed tablet rejects rows", "lacks a row", sleepRules{closedTakesRows: true}},
		{"a closed tablet is not closed again", "cannot answer", sleepRules{closedTwice: true}},
		{"a Sleep from before a Wake is rejected", "misses", sleepRules{sleepOld: true}},
		{"a Sleep has the number that the tablet's log knows", "misses", sleepRules{sleepOfCatalog: true}},
		{"a quorum is enough", "fall asleep", sleepRules{sleepOnAll: true}},
		{"the catalog lists the replicas without the Close", "cannot answer", sleepRules{behindUnnoted: true}},
		{"a tablet is woken for a replica that is behind", "stays behind", sleepRules{behindStays: true}},
		{"a Wake from before another is rejected", "fall asleep", sleepRules{wakeOld: true}},
		{"a closed tablet can be woken", "rejected forever", sleepRules{wakeAsleepOnly: true}},
		{"an Open from before a Close is rejected", "misses", sleepRules{openOld: true}},
		{"an Open brings the time of the Wake", "another row", sleepRules{openWithoutTime: true}},
		{"a read goes up to the last row", "misses", sleepRules{readAtOwnTime: true}},
		{"a read asks the catalog through its log", "misses", sleepRules{readOldCatalog: true}},
		{"the catalog hears of the time of a read", "another row", sleepRules{readUntold: true}},
		{"a tablet that slept when it was asked is asked again", "misses", sleepRules{readUnasked: true}},
		{"a range is there until the time of the drop", "comes or goes", sleepRules{readAfterDrop: true}},
		{"a replica looks whether it has all rows", "lacks a row", sleepRules{readAnyReplica: true}},
	} {
		t.Run(c.without, func(t *testing.T) { mustBreak(t, c.rules, c.fault) })
	}
}
