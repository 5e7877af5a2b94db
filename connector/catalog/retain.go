package catalog

// A table's retention, and the command that changes it.

import "math"

// SetRetain changes a table's retention. A longer one recovers no rows, because it does not lower
// the table's floor.
type SetRetain struct {
	Table  string `json:"table"`
	Retain int64  `json:"retain"` // in the range column's unit; 0 means forever
}

// Kind implements Command.
func (SetRetain) Kind() Kind { return KindSetRetain }

func (cmd SetRetain) apply(c *change) Result {
	t, ok := c.view().Table(cmd.Table)
	if !ok {
		return reject(TableNotFound, "there is no table %s", cmd.Table)
	}
	if _, timed := t.timeOf(c.now); cmd.Retain < 0 || !timed {
		return reject(Malformed, "table %s: got retain %d, want 0 or more, and a range column that is a time", t.Name, cmd.Retain)
	}
	if t.Retain == cmd.Retain {
		return c.unchanged()
	}
	next := *t
	next.Retain = cmd.Retain
	return c.withTable(&next)
}

// keepingFor returns t if its retention is at least retain, and otherwise a copy with that
// retention. While a longer retention is pending, nothing that it would keep is dropped.
func (t *Table) keepingFor(retain int64) *Table {
	if t.Retain == 0 || retain != 0 && retain <= t.Retain {
		return t
	}
	next := *t
	next.Retain = retain
	return &next
}

// KeptFrom formats the first value of the range column for which the table still has rows. It
// returns "" if no range was dropped.
func (t *Table) KeptFrom() string {
	if t.Floor == math.MinInt64 {
		return ""
	}
	from := t.Floor
	if len(t.Partitions) > 0 { // a historical view of a table has ranges below the floor
		from = min(from, t.Partitions[0].Low)
	}
	return t.bound(from)
}

// RetainText formats a retention for messages.
func (t *Table) RetainText(retain int64) string {
	if retain == 0 {
		return "forever"
	}
	return "for " + intervalText(t.Schema, retain)
}
