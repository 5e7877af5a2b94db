package status

// The note about times in 1970 that result from a number in the wrong unit.

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"nyala/connector/catalog"
	"nyala/internal/timeunit"
	"nyala/store/batch"
	"nyala/store/schema"
)

// misreadTimesShown is how long the note stays after the last such time. One event at night must still
// be reported in the morning.
const misreadTimesShown = 24 * time.Hour

// MisreadTimes records the timestamp columns for which this node has sent such a time. It inspects
// rows instead of records, so that it covers all formats, and also puts, loads and replays.
type MisreadTimes struct {
	mu struct {
		sync.Mutex
		last map[tableColumn]time.Time
	}
}

type tableColumn struct {
	table  catalog.TableID
	column schema.ColumnID
}

// Inspect looks at rows that are about to be written to a table.
func (m *MisreadTimes) Inspect(table catalog.TableID, rows *batch.Batch) {
	for i := range rows.Columns {
		if c := &rows.Columns[i]; c.Type.Kind == schema.Timestamp && c.Nulls < c.Rows && hasMisreadTime(c) {
			m.record(tableColumn{table, c.ID})
		}
	}
}

// hasMisreadTime ignores a time without a fraction of a second, because a true time from 1970, such as
// a birthday, has none. Only one misread number in a thousand ends in three zeros.
func hasMisreadTime(c *batch.Column) bool {
	if c.Sparse != nil {
		c = &c.Sparse.Values
	}
	for row, micros := range c.Int64s() {
		if micros < timeunit.MisreadEnd && micros%1e6 != 0 && timeunit.Misread(micros, 1e6) && !c.IsNull(row) {
			return true
		}
	}
	return false
}

func (m *MisreadTimes) record(at tableColumn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.last == nil {
		m.mu.last = map[tableColumn]time.Time{}
	}
	m.mu.last[at] = time.Now()
}

// notes quotes no value, because whoever reads the status may have no right to read the table.
func (m *MisreadTimes) notes(view *catalog.Snapshot) (notes []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for at, last := range m.mu.last {
		t, ok := view.TableByID(at.table)
		if !ok || time.Since(last) > misreadTimesShown {
			delete(m.mu.last, at)
			continue
		}
		if i := t.Schema.PositionOf(at.column); i >= 0 && !catalog.IsHidden(t.Name) {
			notes = append(notes, misreadTimesNote(t, t.Schema.Columns[i].Name))
		}
	}
	slices.Sort(notes)
	return notes
}

func misreadTimesNote(t *catalog.Table, column string) string {
	note := fmt.Sprintf("column %s of %s has received times in early 1970, probably from numbers in seconds that "+
		"were read as a finer unit: correct the producer, or set timestamp_unit or the column's unit in fields; then write "+
		"the rows again whose time is before 1970-03-01", column, t.Name)
	isTime := func(i int) bool { return t.Schema.Columns[i].Type.Kind == schema.Timestamp }
	if slices.ContainsFunc(t.Schema.Key, isTime) { // it may be this column, or a copy of it
		note += ". The primary key has a time, so that may store a row twice: then delete the old row"
	}
	return note
}
