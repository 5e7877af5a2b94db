package catalog

// Reads as of a time before a table's creation.

import "time"

// readAllowanceMax bounds how long before its creation a table reads as empty.
const readAllowanceMax = time.Minute

// ReadableFrom returns the earliest time as of which the table can be read, apart from its history.
//
// A reader's clock may be behind by an allowance of up to a minute, so a new table reads as empty for that
// long before its creation. That would be wrong for a successor: its name had other rows then, and the rows
// of a restored table are older than the table itself.
func (t *Table) ReadableFrom(allowance time.Duration) Micros {
	if t.Successor {
		return t.Created
	}
	return t.Created - Micros(min(allowance, readAllowanceMax).Microseconds())
}

// noteFreedName records that a table has lost its name. One time for all names is enough, because a table
// that is wrongly taken for a successor only loses the allowance.
func (c *change) noteFreedName() {
	if c.view().Supports(featureSuccessors) {
		c.edit().NameFreed = c.now
	}
}

// followsFreedName reports whether a table that is created now is a successor.
func (c *change) followsFreedName() bool {
	freed := c.view().NameFreed
	return freed != 0 && c.now-freed <= Micros(readAllowanceMax.Microseconds())
}
