package catalog

// Tablets that sleep: the commands Sleep and Wake.

import (
	"slices"
	"time"
)

// A tablet that nobody writes sleeps: its Raft group does not run, and costs neither memory nor
// heartbeats. Its leader has made the tablet's log refuse rows before (store/sleep.go), and all
// replicas have the same rows in files. So any of them can answer a read.
//
// Rows that come late wake it. Then the leader opens the log again, with the catalog's clock as of the
// Wake: whoever read the tablet while it slept was promised that no row is added up to that time.
// Each Sleep and each Wake names how often the tablet was woken before. One that arrives too late
// changes nothing.

// Content is what a sleeping tablet has.
type Content struct {
	Closed uint64 `json:"closed"` // index of the log entry behind which there are no rows
	Last   Micros `json:"last"`   // no row is younger
	Rows   int64  `json:"rows"`
	Dead   int64  `json:"dead,omitempty"` // rows in its files that were replaced or deleted
	Bytes  int64  `json:"bytes"`          // of one replica's files
}

// Sleep says that a tablet sleeps. It raises the catalog's clock to Content.Last: what is made later is
// younger than all rows.
type Sleep struct {
	Tablet  TabletID `json:"tablet"`
	Wakes   uint32   `json:"wakes"` // the tablet's, as its log knows them
	Content Content  `json:"content"`
}

// Wake wakes a tablet that has to take rows. The Result says how often it was woken, in Values.
type Wake struct {
	Tablet TabletID `json:"tablet"`
	Wakes  uint32   `json:"wakes"` // as often as the proposer knows of; if it was woken since, nothing happens
}

// Kind implements Command.
func (Sleep) Kind() Kind { return KindSleep }

// Kind implements Command.
func (Wake) Kind() Kind { return KindWake }

func (cmd Sleep) apply(c *change) Result {
	t, ok := c.view().Tablet(cmd.Tablet)
	switch {
	case !ok || t.ID == SystemTablet:
		return refuse(TabletNotFound, "there is no tablet %d that may sleep", cmd.Tablet)
	case t.Wakes != cmd.Wakes:
		return refuse(Stale, "tablet %d: was woken %d times, got %d", t.ID, t.Wakes, cmd.Wakes)
	case t.Asleep != nil:
		return c.unchanged()
	case t.replicasChange():
		return refuse(Conflict, "tablet %d: its replicas are being changed", t.ID)
	}
	next := *t
	next.Asleep = &cmd.Content
	c.now = max(c.now, cmd.Content.Last)
	return c.withTablet(&next)
}

func (cmd Wake) apply(c *change) Result {
	t, ok := c.view().Tablet(cmd.Tablet)
	if !ok || t.ID == SystemTablet {
		return refuse(TabletNotFound, "there is no tablet %d that could be woken", cmd.Tablet)
	}
	switch {
	case c.view().IsDropped(t):
		return refuse(TabletNotFound, "the range of tablet %d was dropped", cmd.Tablet)
	case t.Wakes != cmd.Wakes:
		return c.unchanged()
	}
	next := *t
	next.Asleep, next.Wakes, next.Woken = nil, t.Wakes+1, c.now
	return c.withTablet(&next)
}

// IsPresent tells whether records of now may belong to a range: it is not further ahead than ranges are
// made, and ended less than a range or the given time ago. timed is false if the table's ranges are no
// times.
func (t *Table) IsPresent(low, high int64, now Micros, after time.Duration) (present, timed bool) {
	value, timed := t.timeOf(now)
	if !timed {
		return false, false
	}
	before, _ := t.timeOf(now - Micros(after.Microseconds()))
	every := t.Schema.Range.Every
	return value >= low-int64(t.Ahead+1)*every && min(before, value-every) < high, true
}

// planCleaning wakes tablets with many dead rows when their history has ended, so that their files are
// written again. Each plan wakes a few, and none while the table has many ranges awake.
func (s *Snapshot) planCleaning(t *Table, now Micros) (commands []Command) {
	if t.Schema.Range == nil {
		return nil
	}
	for _, p := range t.Partitions {
		for _, id := range p.Tablets {
			tablet, ok := s.Tablet(id)
			if !ok || tablet.Asleep == nil || !tablet.Asleep.isStale(now-Micros(t.History.Microseconds())) {
				continue
			}
			if len(commands) == 0 && s.Crowded(t) {
				return nil
			}
			if commands = append(commands, Wake{id, tablet.Wakes}); len(commands) == cleanedAtOnce {
				return commands
			}
		}
	}
	return commands
}

const (
	cleanedAtOnce = 4
	staleShare    = 0.35                                      // of dead rows, as in store
	staleAfter    = 10 * Micros(time.Minute/time.Microsecond) // behind the end of their history
)

// isStale tells whether so many rows are dead that the files should be written again, and all of them
// were dead at the horizon.
func (c *Content) isStale(horizon Micros) bool {
	return c.Last+staleAfter < horizon && float64(c.Dead) > staleShare*float64(c.Rows+c.Dead)
}

// replicasChange tells whether a replica is joining or leaving.
func (t *Tablet) replicasChange() bool {
	return slices.ContainsFunc(t.Replicas, func(r Replica) bool { return r.Leaving || !r.Voter })
}

// Sleeps tells whether all tablets of a partition sleep.
func (s *Snapshot) Sleeps(p Partition) bool {
	return !slices.ContainsFunc(p.Tablets, func(id TabletID) bool {
		t, ok := s.Tablet(id)
		return ok && t.Asleep == nil
	})
}
