package perf

// The events of perf age: the row that each one writes, and the final number of rows in each day.

import (
	"time"

	"nyala/tools/broker"
)

// year is a number of days with the same number of events each. An event's row is a function of its
// number, so no keys need to be stored and the rows can be counted without the table.
type year struct {
	Begin int64 `json:"begin"` // start of the first day, in microseconds since 1970
	Days  int64 `json:"days"`
	Rows  int64 `json:"rows"` // events per day
}

// In each cycle of events, the last ones update rows of earlier days, namely those that the first
// events of a cycle wrote. The event at lateAt is a late row for an earlier day.
const (
	cycle   = 20
	updates = 4
	lateAt  = updates
)

// Updates are spread evenly over the last recentDays days and the day that is half as old as the
// table. Sleeping tablets are therefore woken, but none has enough dead rows to be rewritten before
// it sleeps, which would happen an hour later when their history ends. A late row is up to lateDays
// days late.
const (
	recentDays = 7
	lateDays   = 3
)

const dayMicros = int64(24 * time.Hour / time.Microsecond)

// untilYesterday returns a year of the given number of days, ending yesterday.
func untilYesterday(now time.Time, days, rows int64) year {
	today := now.UnixMicro() / dayMicros * dayMicros
	return year{Begin: today - days*dayMicros, Days: days, Rows: rows}
}

// first returns the event that first wrote the row of a day's n-th event. Days and events are
// 0-based.
func (y *year) first(day, n int64) (int64, int64) {
	age := 1 + n/cycle%(recentDays+1)
	if age > recentDays {
		age = day - day/2
	}
	if n%cycle < cycle-updates || day == 0 || age > day {
		return day, n
	}
	return day - age, n - (cycle - updates)
}

// dayOf returns the day of the row that an event inserts.
func (y *year) dayOf(day, n int64) int64 {
	if n%cycle != lateAt {
		return day
	}
	return max(day-1-n/cycle%lateDays, 0)
}

// key returns the primary key that a day's n-th event writes.
func (y *year) key(day, n int64) eventKey {
	day, n = y.first(day, n)
	id := day*y.Rows + n + 1
	return eventKey{tenant: int32(id % 64), time: y.Begin + y.dayOf(day, n)*dayMicros + n*dayMicros/y.Rows, id: id}
}

// keys returns a function that sets the keys of a day's events, in order.
func (y *year) keys(day int64) func(*broker.Event) {
	n := int64(0)
	return func(e *broker.Event) {
		k := y.key(day, n)
		n++
		e.Tenant, e.EventTime, e.EventID = k.tenant, k.time, k.id
	}
}

// rowsOf returns a day's number of rows once all events are written.
func (y *year) rowsOf(day int64) (rows int64) {
	for d := day; d < min(day+lateDays+1, y.Days); d++ {
		for n := range y.Rows {
			if first, _ := y.first(d, n); first == d && y.dayOf(d, n) == day {
				rows++
			}
		}
	}
	return rows
}

// allRows returns the total number of rows once all events are written.
func (y *year) allRows() (rows int64) {
	for day := range y.Days {
		rows += y.rowsOf(day)
	}
	return rows
}
