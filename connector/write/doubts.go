package write

// Warnings about rows that are valid, but probably do not do what their writer expects. Each of these
// writes can be intended, so none is rejected. The texts quote no value, so that a client logs each once.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/internal/timeunit"
	"nyala/store/batch"
	"nyala/store/schema"
)

// rowWarning returns the warnings about the rows of a request, or "".
func (s *Server) rowWarning(q *request, w *prepared) string {
	columns := w.layout.Schema
	var warnings []string
	if c := w.body.roundedKey; c != nil && columns.Combines() {
		warnings = append(warnings, fmt.Sprintf("a key lies inside a period of column %s, so this write sets or deletes the totals "+
			"of that entire period: to add an event to them, use op=merge", c.Name))
	}
	if c := w.body.misreadTime(columns); c != nil {
		warnings = append(warnings, fmt.Sprintf("a time in column %s is in early 1970, as if its number were in a coarser unit, such as "+
			"seconds: if it is, set timestamp_unit, because a connector's unit does not apply to direct writes", c.Name))
	}
	if q.op != batch.Merge {
		return strings.Join(warnings, "; ")
	}

	if c := w.body.valueWithoutTime(columns); c != nil {
		warnings = append(warnings, fmt.Sprintf("a row has a value for column %s but no time in column %s, so the merge ignores that "+
			"value: send the time too", c.Name, c.By))
	}
	if c := w.table.ExpiryColumn(); c != nil && w.body.hasTimeBefore(c.ID, s.Now().Add(-w.table.Expire.After).UnixMicro()) {
		warnings = append(warnings, fmt.Sprintf("a time in column %s has already expired, so its row may be deleted before the later "+
			"events arrive, and would then lack the earlier ones: to write a history, remove expire from the table until all of it is "+
			"written", c.Name))
	}
	return strings.Join(warnings, "; ")
}

// misreadTime returns a column in which some row seems to have a number in the wrong unit, or nil.
func (b *body) misreadTime(s *schema.Schema) *schema.Column {
	for i := range s.Columns {
		c := &s.Columns[i]
		if c.Type.Kind != schema.Timestamp {
			continue
		}

		times := b.column(c.ID)
		for row := 0; times != nil && row < times.Rows; row++ {
			if hasValue(times, row) && timeunit.SeemsMisread(times.Int(row)) {
				return c
			}
		}
	}
	return nil
}

// valueWithoutTime returns a column with by for which some row has a value but not its time, or nil.
func (b *body) valueWithoutTime(s *schema.Schema) *schema.Column {
	i := slices.IndexFunc(s.Columns, func(c schema.Column) bool {
		if c.By == "" {
			return false
		}
		values, times := b.column(c.ID), b.column(s.Columns[s.Position(c.By)].ID)
		for row := range values.Rows {
			if hasValue(values, row) && !hasValue(times, row) {
				return true
			}
		}
		return false
	})
	if i < 0 {
		return nil
	}
	return &s.Columns[i]
}

// hasTimeBefore reports whether some row has a time in a column that is before cutoff, in microseconds.
func (b *body) hasTimeBefore(id schema.ColumnID, cutoff int64) bool {
	times := b.column(id)
	if times == nil {
		return false
	}
	bound := schema.TimeAs(times.Type.Kind, cutoff)
	for row := range times.Rows {
		if hasValue(times, row) && times.Int(row) < bound {
			return true
		}
	}
	return false
}

func hasValue(c *batch.Column, row int) bool { return !c.IsNull(row) && !c.IsKept(row) }
