package catalog

// The command that changes how far back a table can be read.

import (
	"time"

	"nyala/store/schema"
)

// SetHistory changes a table's history. A longer one recovers nothing, because the horizons of
// tablets and Table.Forgotten never move back.
type SetHistory struct {
	Table   string        `json:"table"`
	History time.Duration `json:"history"`
}

// Kind implements Command.
func (SetHistory) Kind() Kind { return KindSetHistory }

func (cmd SetHistory) apply(c *change) Result {
	t, ok := c.view().Table(cmd.Table)
	switch {
	case !ok:
		return reject(TableNotFound, "there is no table %s", cmd.Table)
	case cmd.History < 0:
		return reject(Malformed, "table %s: got history %s, want 0 or more", t.Name, cmd.History)
	case t.History == cmd.History:
		return c.unchanged()
	}
	next := *t
	next.History = cmd.History
	return c.withTable(&next)
}

// OlderThanHistory reports whether the table may have forgotten something as of a timestamp.
func (t *Table) OlderThanHistory(now int64) bool {
	return now-int64(t.Created) >= max(t.History, schema.HistoryMin).Microseconds()
}

// HasHistory reports whether a history has the same effect as the table's.
func (t *Table) HasHistory(history time.Duration) bool {
	return max(history, schema.HistoryMin) == max(t.History, schema.HistoryMin)
}
