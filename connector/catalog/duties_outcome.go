package catalog

// What the catalog knows of a duty besides its last success, so that the status does not depend on
// the memory of the node that does the work.

import (
	"cmp"
	"slices"
	"time"
)

// Delivery is how complete an export is.
type Delivery struct {
	Origin  TableID `json:"origin"`            // Table.Origin of the exported table
	Run     Micros  `json:"run"`               // the timestamp of its newest run
	Through Micros  `json:"through,omitempty"` // the time through which that run left the destination complete, or 0
	// Table is the time through which the table was complete, in the newest run that knew one. Until
	// then, it is the time from which the export has been waiting for one.
	Table Micros `json:"table,omitempty"`
}

// ThroughOf returns Through, or 0 if the run has exported another table to the same location.
func (d Delivery) ThroughOf(t *Table) Micros {
	if d.Origin != t.Origin() {
		return 0
	}
	return d.Through
}

// Failure is a series of failed attempts.
type Failure struct {
	Since  Micros `json:"since"`
	Reason string `json:"reason"` // of the first one
}

// After returns the duty after a run of its export. A run that is not the newest changes nothing. A
// newer one may be less complete, for example after a recovery.
func (d Duty) After(run Delivery) Duty {
	if run.Run > d.Delivery.Run {
		run.Table = cmp.Or(run.Table, d.Delivery.Table, max(d.Since, d.Succeeded))
		d.Delivery = run
	}
	return d
}

// Behind is like Overdue, but for the time through which an export has its table's input.
func (d Duty) Behind(now Micros) time.Duration {
	if d.Delivery.Run == 0 {
		return 0
	}
	d.Succeeded = d.Delivery.Table
	return d.Overdue(now)
}

// NoteDelivery records a run of an export. It ignores an unknown duty.
type NoteDelivery struct {
	DutyID
	Delivery Delivery `json:"delivery"`
}

// NoteFailure sets the Failure of a duty, or resets it with the zero value. It ignores an unknown duty.
type NoteFailure struct {
	DutyID
	Failure Failure `json:"failure,omitzero"`
}

// Kind implements Command.
func (NoteDelivery) Kind() Kind { return KindNoteDelivery }
func (NoteFailure) Kind() Kind  { return KindNoteFailure }

func (cmd NoteDelivery) apply(c *change) Result {
	return c.changeDuty(cmd.DutyID, func(d *Duty) { *d = d.After(cmd.Delivery) })
}

func (cmd NoteFailure) apply(c *change) Result {
	return c.changeDuty(cmd.DutyID, func(d *Duty) { d.Failure = cmd.Failure })
}

func (c *change) changeDuty(id DutyID, change func(*Duty)) Result {
	duties := slices.Clone(c.view().Duties)
	if i, found := c.view().searchDuty(id); found {
		change(&duties[i])
	}
	if slices.Equal(duties, c.view().Duties) {
		return c.unchanged()
	}
	c.edit().Duties = duties
	return c.done()
}
