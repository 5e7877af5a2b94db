package catalog

// How long a table keeps its rows, and the command that changes it.

import (
	"math"

	"nyala/store/schema"
)

// SetRetain changes how long a table keeps its rows. A longer time brings nothing back: the table's
// floor only rises.
type SetRetain struct {
	Table  string `json:"table"`
	Retain int64  `json:"retain"` // in the range column's unit; 0 keeps for ever
}

// Kind implements Command.
func (SetRetain) Kind() Kind { return KindSetRetain }

func (cmd SetRetain) apply(c *change) Result {
	t, ok := c.view().Table(cmd.Table)
	if !ok {
		return refuse(TableNotFound, "there is no table %s", cmd.Table)
	}
	if _, timed := t.timeOf(c.now); cmd.Retain < 0 || !timed {
		return refuse(Malformed, "table %s: got retain %d, want 0 or more, and a range column that is a time", t.Name, cmd.Retain)
	}
	if t.Retain == cmd.Retain {
		return c.unchanged()
	}
	next := *t
	next.Retain = cmd.Retain
	return c.withTable(&next)
}

// keepingFor is t if it keeps its rows at least for so long, and otherwise a copy that does. While
// a longer retention is on its way, nothing is dropped that it would keep.
func (t *Table) keepingFor(retain int64) *Table {
	if t.Retain == 0 || retain != 0 && retain <= t.Retain {
		return t
	}
	next := *t
	next.Retain = retain
	return &next
}

// KeptFrom is the first value of the range column whose rows the table has kept, for people. It is
// "" as long as no range was dropped.
func (t *Table) KeptFrom() string {
	if t.Floor == math.MinInt64 {
		return ""
	}
	from := t.Floor
	if len(t.Partitions) > 0 { // a table as of the past has ranges below the floor
		from = min(from, t.Partitions[0].Low)
	}
	return string(schema.AppendText(nil, t.Schema.Columns[t.Schema.Range.Column].Type, schema.Value{Int: from}))
}

// RetainText says for how long rows are kept, for people.
func (t *Table) RetainText(retain int64) string {
	if retain == 0 {
		return "for ever"
	}
	return "for " + intervalText(t.Schema, retain)
}
