package catalog

// The retention clock, which keeps a wrong wall clock from dropping ranges. LowerFloor repairs a
// table in which that has happened.

import (
	"cmp"
	"math"
	"slices"
	"time"

	"nyala/store/schema"
)

// Times are a node's clocks at one moment. They are equal unless some clock is or was wrong.
type Times struct {
	Now       Micros // the wall-clock time, as agreed by a quorum of the nodes
	Timestamp Micros // the timestamp for rows, reads and commands
	Retention Micros // the retention clock
}

// TimesAt returns the Times of a cluster whose clocks are right.
func TimesAt(now Micros) Times { return Times{now, now, now} }

const (
	// RetentionGrace is how far the wall clock may be ahead of the retention clock and still be
	// trusted. It covers restarts and ordinary clock corrections.
	RetentionGrace = Micros(30 * time.Minute / time.Microsecond)
	// retentionSlew bounds the speed of the retention clock. It follows the wall clock, but gains
	// or loses at most one part in retentionSlew against the monotonic clock.
	retentionSlew = 100
	// retentionSaved is the maximum interval at which the retention clock is stored. A restart of
	// all nodes loses the progress since then.
	retentionSaved = Micros(5 * time.Minute / time.Microsecond)
)

// RetentionClockAfter returns the retention clock after elapsed monotonic time since this node
// first saw its stored value. Time during which all nodes were down does not count, because only
// the wall clock could measure it.
func (s *Snapshot) RetentionClockAfter(elapsed time.Duration, now, timestamp Micros) Micros {
	if s.RetentionClock == 0 {
		return min(now, timestamp)
	}
	span := Micros(elapsed.Microseconds())
	return min(max(now, s.RetentionClock+span-span/retentionSlew), s.RetentionClock+span+span/retentionSlew)
}

// micros converts a value or span of a time-typed range column to microseconds.
func (t *Table) micros(v int64) Micros {
	if t.Schema.Columns[t.Schema.Range.Column].Type.Kind == schema.Date {
		return Micros(min(v, math.MaxInt64/microsPerDay) * microsPerDay)
	}
	return Micros(v)
}

// RetentionTime returns the time by which the table drops ranges. The grace is never longer than
// the retention, so a clock that is ahead cannot drop the current range.
func (t *Table) RetentionTime(at Times) Micros {
	if t.Retain > 0 && at.Now-at.Retention > min(RetentionGrace, t.micros(t.Retain)) {
		return at.Retention
	}
	return at.Now
}

// FloorAhead reports whether the floor is above the present, so that new records would count as
// late. Either a clock was ahead when ranges were dropped, or the clocks are far behind now.
func (t *Table) FloorAhead(at Times) bool {
	now := at.Now
	if at.Retention-at.Now <= RetentionGrace {
		now = max(now, at.Retention)
	}
	return t.floorAbove(now)
}

func (t *Table) floorAbove(now Micros) bool {
	present, timed := t.timeOf(now)
	return timed && t.Floor > present
}

// FloorAt returns the floor that the table's retention implies at a time, regardless of what has
// been dropped.
func (t *Table) FloorAt(now Micros) int64 {
	value, timed := t.timeOf(now)
	if !timed || t.Retain == 0 || value <= math.MinInt64+t.Retain {
		return math.MinInt64
	}
	return t.Schema.Range.RangeOf(value - t.Retain)
}

// SetRetentionClock stores the retention clock. The catalog's leader advances it, and an operator
// can set it by confirming the wall-clock time.
type SetRetentionClock struct {
	From      Micros `json:"from"`                // the stored value that the proposer knows
	To        Micros `json:"to"`                  // 0 if no table has a retention
	Confirmed bool   `json:"confirmed,omitempty"` // by an operator: From is not compared
}

// Kind implements Command.
func (SetRetentionClock) Kind() Kind { return KindSetRetentionClock }

func (cmd SetRetentionClock) apply(c *change) Result {
	switch s := c.view(); {
	case s.RetentionClock != cmd.From && !cmd.Confirmed:
		return c.unchanged()
	}
	c.edit().RetentionClock = cmd.To
	return c.done()
}

// PlanClocks lowers floors that are above both the wall clock and the retention clock. It also
// starts, stores or stops that clock, which runs only while a table has a retention or an expiry, or
// while dead letters, backups or cold objects expire.
func (s *Snapshot) PlanClocks(w Wanted, at Times) (commands []Command) {
	to := Micros(0)
	every := retentionSaved
	if w.LettersExpire || w.BackupsExpire {
		to = at.Retention
	}
	for _, store := range s.ColdStoresInUse() { // what a restart loses must not outlast a short grace
		to = at.Retention
		every = min(every, Micros(s.ListEvery(store).Microseconds())/4)
	}
	for _, t := range s.Tables {
		if t.floorAbove(max(at.Now, at.Retention)) {
			commands = append(commands, LowerFloor{Table: t.Name, From: t.Floor, Floor: t.FloorAt(t.RetentionTime(at))})
		}
		if t.Expire.IsSet() {
			to = at.Retention
			every = min(every, expiryClockSaved)
		}
		if t.Retain > 0 {
			to = at.Retention
			every = min(every, max(t.micros(t.Retain)/10, Micros(time.Second.Microseconds())))
		}
	}
	if to == s.RetentionClock || (to != 0 && to < s.RetentionClock+every) {
		return commands
	}
	return append(commands, SetRetentionClock{From: s.RetentionClock, To: to})
}

// LowerFloor repairs a table whose floor a wrong clock has raised above the present. Dropped ranges
// from Floor on that are not deleted yet return with their rows, and the others can be created
// again.
//
// It is the only exception to the rule that a dropped range never returns. Nodes skip no record
// while the floor is ahead (Table.FloorAhead), so none is both skipped and written.
type LowerFloor struct {
	Table string `json:"table"`
	From  int64  `json:"from"` // the floor that the proposer knows
	Floor int64  `json:"floor"`
}

// Kind implements Command.
func (LowerFloor) Kind() Kind { return KindLowerFloor }

func (cmd LowerFloor) apply(c *change) Result {
	t, ok := c.view().Table(cmd.Table)
	switch {
	case !ok:
		return reject(TableNotFound, "there is no table %s", cmd.Table)
	case t.Schema.Range == nil || (cmd.Floor != math.MinInt64 && t.Schema.Range.RangeOf(cmd.Floor) != cmd.Floor):
		return reject(Malformed, "table %s: no range starts at %d", t.Name, cmd.Floor)
	case t.Floor != cmd.From || cmd.Floor >= t.Floor:
		return c.unchanged()
	}
	next := *t
	next.Floor = cmd.Floor
	next.Dropped = nil
	next.Partitions = slices.Clone(t.Partitions)
	for _, d := range t.Dropped {
		if d.Low < cmd.Floor {
			next.Dropped = append(next.Dropped, d)
		} else {
			next.Partitions = append(next.Partitions, d.Partition)
		}
	}
	slices.SortFunc(next.Partitions, func(a, b Partition) int { return cmp.Compare(a.Low, b.Low) })
	return c.withTable(&next)
}
