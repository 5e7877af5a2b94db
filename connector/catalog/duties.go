package catalog

// Duties: recurring work, and when it last succeeded.

import (
	"cmp"
	"slices"
	"time"
)

// dutyGrace is added to a duty's two intervals, so that short ones outlast a restart or an election.
const dutyGrace = time.Minute

// DutyKind names what a duty does.
type DutyKind string

// The kinds of duties, with their subjects. Expiry has its own record, Table.ExpiryPass.
const (
	DutyBackup DutyKind = "backup" // the destination
	DutyExport DutyKind = "export" // the location
	DutyScrub  DutyKind = "scrub"  // the Member, because a new data directory has other files
)

// DutyID identifies a duty.
type DutyID struct {
	Kind    DutyKind `json:"kind"`
	Subject string   `json:"subject"`
}

// ScrubOf returns the duty of a node to verify its files.
func ScrubOf(m Member) DutyID { return DutyID{DutyScrub, m.String()} }

func (id DutyID) compare(o DutyID) int {
	return cmp.Or(cmp.Compare(id.Kind, o.Kind), cmp.Compare(id.Subject, o.Subject))
}

// Schedule says how often a duty must succeed.
type Schedule struct {
	DutyID
	Every time.Duration `json:"every"`
}

// Duty is work that must succeed regularly. A worker's errors cannot show whether it does: a worker
// that hangs or no longer exists has none, and a restart forgets them.
type Duty struct {
	Schedule
	Since     Micros `json:"since"`               // when SetDuties added it, or shortened its interval
	Succeeded Micros `json:"succeeded,omitempty"` // the timestamp of its newest result; NoteDuties raises it

	Delivery Delivery `json:"delivery,omitzero"` // of an export; NoteDelivery writes it
	Failure  Failure  `json:"failure,omitzero"`  // NoteFailure sets and resets it
}

// Overdue returns how much older than two intervals and dutyGrace the last result is, or 0.
func (d Duty) Overdue(timestamp Micros) time.Duration {
	waited := time.Duration(timestamp-max(d.Succeeded, d.Since)) * time.Microsecond
	return max(0, max(0, waited-dutyGrace-d.Every)-d.Every) // in two steps, because the sum could overflow
}

// Duty finds a duty.
func (s *Snapshot) Duty(id DutyID) (Duty, bool) {
	i, found := s.searchDuty(id)
	if !found {
		return Duty{}, false
	}
	return s.Duties[i], true
}

func (s *Snapshot) searchDuty(id DutyID) (int, bool) {
	return slices.BinarySearchFunc(s.Duties, id, Duty.compare)
}

// HasDuties reports whether SetDuties with these schedules would change nothing.
func (s *Snapshot) HasDuties(schedules []Schedule) bool {
	return slices.EqualFunc(s.Duties, sortedSchedules(schedules), func(d Duty, o Schedule) bool { return d.Schedule == o })
}

func sortedSchedules(schedules []Schedule) []Schedule {
	sorted := slices.Clone(schedules)
	slices.SortStableFunc(sorted, func(a, b Schedule) int { return a.compare(b.DutyID) })
	return slices.CompactFunc(sorted, func(a, b Schedule) bool { return a.DutyID == b.DutyID })
}

// SetDuties replaces the list of duties. Those that exist keep their last success.
type SetDuties struct {
	Schedules []Schedule `json:"schedules"`
}

// NoteDuties records successes. It ignores unknown duties, and results that are not the newest.
type NoteDuties struct {
	Successes []Success `json:"successes"`
}

// Success is a result of a duty.
type Success struct {
	DutyID
	At Micros `json:"at"`
}

// Kind implements Command.
func (SetDuties) Kind() Kind  { return KindSetDuties }
func (NoteDuties) Kind() Kind { return KindNoteDuties }

func (cmd SetDuties) apply(c *change) Result {
	if c.view().HasDuties(cmd.Schedules) {
		return c.unchanged()
	}
	var duties []Duty
	for _, schedule := range sortedSchedules(cmd.Schedules) {
		d, known := c.view().Duty(schedule.DutyID)
		// A shorter interval neither makes a punctual duty overdue at once, nor excuses an overdue one.
		if !known || (schedule.Every < d.Every && d.Overdue(c.now)+d.Behind(c.now) == 0) {
			d.Since = c.now
		}
		d.Schedule = schedule
		duties = append(duties, d)
	}
	c.edit().Duties = duties
	return c.done()
}

func (cmd NoteDuties) apply(c *change) Result {
	duties := slices.Clone(c.view().Duties)
	for _, success := range cmd.Successes {
		if i, found := c.view().searchDuty(success.DutyID); found {
			duties[i].Succeeded = max(duties[i].Succeeded, min(success.At, c.now))
		}
	}
	if slices.Equal(duties, c.view().Duties) {
		return c.unchanged()
	}
	c.edit().Duties = duties
	return c.done()
}
