//go:build external

package scale

import (
	"fmt"
	"testing"
	"time"

	"nyala/internal/wait"
)

const day = 24 * time.Hour

// testRetention writes the last 20 days in order, and keeps the newest 10 of those written.
//
// The nodes' clocks cannot be advanced: they guard retention against that. So retain starts at 20
// days, and shrinks by one with each day after the tenth. The same ranges expire at the same points
// of the input as in real time.
func testRetention(t *testing.T) {
	const days, kept = 20, 10
	// A dropped range stays on disk for the history, a minute. That must not span many days. The first
	// days have the same pace, so that the tenths whose CPU is compared include as much idle time.
	const dayAtLeast = 30 * time.Second
	w := newEvents(days, scaled(20e6))
	r := begin(t, setup{name: "1-retention", binary: currentBinary(t), replicas: 1, memoryMiB: 512,
		table: w.table(), workload: w})
	var encoding [days + 1]time.Duration // the generator's CPU time before each day
	produceDay := func(number int64) {
		end := time.Now().Add(dayAtLeast)
		r.produce((number + 1) * w.perDay)
		encoding[number+1] = r.topic.encoding
		wait.Sleep(t.Context(), time.Until(end))
	}
	for number := range int64(kept) {
		produceDay(number)
	}
	r.ingest(kept * w.perDay)
	level, _ := r.history.highest()
	for w.expired < days-kept {
		produceDay(kept + w.expired)
		w.expired++
		r.alter(w.table())
	}
	r.ingest(days * w.perDay)
	// The speed of virtual cores varies by more than the limit, so the generator's CPU time is the unit.
	var tenths [10]float64
	for i := range int64(10) {
		from, to := i*days/10, (i+1)*days/10
		node := r.history.cpuAt(to*w.perDay) - r.history.cpuAt(from*w.perDay)
		tenths[i] = node / (encoding[to] - encoding[from]).Seconds()
	}
	r.logf("CPU of the node relative to the generator, by tenth %.2f", tenths)
	r.atMost(fmt.Sprintf("relative CPU in the last tenth, after %.2f in the second", tenths[1]), tenths[9], 1.25*tenths[1])
	peak, _ := r.history.highest()
	r.atMost(fmt.Sprintf("peak disk MiB, after %.0f in the first ten days", level), peak, 1.5*level)
	r.eventually("the expired days are dropped", r.hasExpectedCount)
	r.checkRows()
	r.eventually("the tablets need no more disk than the first ten days, plus 5 %", r.tabletsBelow(1.05*level))
	r.checkEnd()
}

// events are narrow rows in time order, in one tablet a day. Their last day is yesterday.
type events struct {
	first   time.Time
	perDay  int64
	days    []digest
	expired int64 // number of days; set by the test
}

func newEvents(days int, perDay int64) *events {
	return &events{first: time.Now().Truncate(day).Add(-time.Duration(days) * day), perDay: perDay, days: make([]digest, days)}
}

// table has a retention that reaches into the first hours of the oldest day that has not expired.
func (e *events) table() string {
	return fmt.Sprintf("columns: [{name: ts, type: timestamp}, {name: id, type: int64}, {name: user, type: int64}], "+
		"primary_key: [ts, id], history: 1m, range: {column: ts, every: 1d, retain: %dh}",
		int64(time.Since(e.first).Hours())-24*e.expired-1)
}

func (e *events) row(i int64) (millis, id, user int64) {
	return e.first.UnixMilli() + i*day.Milliseconds()/e.perDay, noise(i, 0) % 1e12, noise(i, 1) % 1e6
}

func (e *events) generate(r *record, i int64) {
	millis, id, user := e.row(i)
	r.timestamp("ts", millis)
	r.integer("id", id)
	r.integer("user", user)
	e.days[i/e.perDay].add(r.hash)
}

func (e *events) expected() (all digest) {
	for _, d := range e.days[e.expired:] {
		all = digest{all.rows + d.rows, all.sum + d.sum}
	}
	return all
}

func (e *events) probe(random int64) (key, int64) {
	i := random % (int64(len(e.days)) * e.perDay)
	millis, id, user := e.row(i)
	if d := i / e.perDay; d < e.expired || uint64(i%e.perDay) >= e.days[d].rows {
		user = absent
	}
	return key{"ts": time.UnixMilli(millis).UTC(), "id": id}, user
}
