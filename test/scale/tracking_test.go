//go:build external

package scale

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

// rollup is a table that combines page views, with the connector's keys that fill it.
type rollup struct{ name, table, connector string }

var (
	sessionsRollup = rollup{"sessions",
		"columns: [{name: session, type: int64}, {name: events, type: int64, merge: sum}, " +
			"{name: started, type: timestamp, nullable: true, merge: min}, {name: ended, type: timestamp, nullable: true, merge: max}, " +
			"{name: entry_page, type: string, nullable: true, merge: first, by: started}, " +
			"{name: exit_page, type: string, nullable: true, merge: last, by: ended}], primary_key: [session], hash: {buckets: 4}",
		"constants: {events: 1}, fields: {started: time, ended: time, entry_page: page, exit_page: page}"}
	hourlyRollup = rollup{"hourly",
		"columns: [{name: hour, type: timestamp, round: {every: 1h, time_zone: Europe/Berlin}}, {name: country, type: string}, " +
			totalColumns + "], primary_key: [hour, country], hash: {buckets: 4}",
		"constants: {events: 1}, fields: {hour: time}"}
	dailyRollup = rollup{"daily",
		"columns: [{name: day, type: date, round: {every: 1d, time_zone: Europe/Berlin}}, {name: country, type: string}, " +
			"{name: began, type: timestamp, round: {every: 1d, time_zone: Europe/Berlin}}, " +
			totalColumns + "], primary_key: [day, country], hash: {buckets: 4}",
		"constants: {events: 1}, fields: {day: time, began: time}"}
)

const (
	totalColumns = "{name: events, type: int64, merge: sum}, {name: revenue, type: 'decimal(18,2)', merge: sum}"
	// plainPageViews stores the events as they are, which is what a user would do without a rollup.
	plainPageViews = "columns: [{name: time, type: timestamp}, {name: session, type: int64}, {name: country, type: string}, " +
		"{name: page, type: string, nullable: true}, {name: revenue, type: 'decimal(18,2)'}], primary_key: [time, session], " +
		"hash: {buckets: 4}"
)

// pageViews are the events of two weeks, in the middle of which Berlin's clocks go back. Each arrives up
// to an hour after its time, so the events of a session are shuffled, and spread over the partitions.
// One in a hundred arrives one to five days later still.
type pageViews struct {
	total int64
	copy  *bufio.Writer // gets each record, for DuckDB
}

func (v *pageViews) generate(r *record, i int64) {
	const hour, day, sessionEvents = 3600, 24 * 3600, 10
	const span = 14 * day
	second := i*span/v.total - noise(i, 0)%hour
	if noise(i, 1)%100 == 0 {
		second -= day + noise(i, 2)%(4*day)
	}
	// A session lasts up to half an hour. Its times are full seconds, so some of them are equal.
	sessionBegan := 6*day + second - noise(i, 3)%(hour/2) // positive, also for late events
	r.integer("session", (sessionBegan*v.total+noise(i, 4)%v.total)/span/sessionEvents)
	r.timestamp("time", (time.Date(2026, time.October, 18, 0, 0, 0, 0, time.UTC).Unix()+second)*1000)
	r.quoted("country", []byte{byte('A' + noise(i, 5)%8), byte('A' + noise(i, 6)%5)})
	if noise(i, 7)%50 != 0 {
		r.quoted("page", strconv.AppendInt([]byte("/products/"), noise(i, 8)%1000, 10))
	}
	r.hundredths("revenue", noise(i, 9)%100_000)
	fmt.Fprintf(v.copy, "{%s}\n", r.text[1:]) // Flush returns the error
}

// testTracking checks sessions and totals by time after kills. Then it reads the same topic into each
// table alone. The rates are only reported, because they depend on the machine.
func testTracking(t *testing.T) {
	python, err := foreign.Python("../interop/engines/requirements-duckdb.txt")
	rig.Check(t, err)
	c := counters{python: python, run: begin(t, setup{name: "tracking", binary: currentBinary(t), replicas: 3, memoryMiB: 1024,
		table: sessionsRollup.table, connector: "write: merge, " + sessionsRollup.connector})}
	c.topic.keep.Store(true)
	totals := []rollup{hourlyRollup, dailyRollup}
	for _, r := range totals {
		c.addRollup(r)
	}
	events, err := os.Create(c.file("events.json"))
	rig.Check(t, err)
	defer os.Remove(events.Name())
	defer events.Close()
	v := &pageViews{total: scaled(*eventsFlag), copy: bufio.NewWriter(events)}
	c.ingestWithKills(v, v.total, 1+len(totals))
	rig.Check(t, v.copy.Flush())

	c.saveRows("t", sessionsRollup.name+".csv")
	for _, r := range totals {
		c.saveRows(r.name, r.name+".csv")
	}
	out, err := exec.CommandContext(t.Context(), python, "tracking.py", c.Dir).CombinedOutput()
	c.check(err == nil, "the tables equal DuckDB's results:\n%s", bytes.TrimSpace(out))
	c.flush()
	c.eventually("all replicas have the same files", c.replicasAgree)

	for _, r := range totals {
		c.command("table", "drop", r.name, "--yes")
	}
	c.compareRates(sessionsRollup, hourlyRollup, dailyRollup)
	c.checkEnd()
}

// addRollup adds a table and its connector, which reads the same topic as that of the table t.
func (c counters) addRollup(r rollup) {
	const text = "tables: [{name: %s, %s}]\n" +
		"connectors: [{name: %[1]s, edition: 2, consumer_group: %[3]s-%[1]s, topics: [%[3]s], table: %[1]s, write: merge, %[4]s}]\n"
	rig.Check(c.t, os.WriteFile(c.file("table.yaml"), fmt.Appendf(nil, text, r.name, r.table, c.name, r.connector), 0o644))
	c.Nyala(c.t, "apply", c.file("table.yaml"), "--add", "--yes")
}

// compareRates reads the topic into each table with upserts, which keep the last event of each key, and
// then with merges. It also compares with a table of all events, in which no row replaces another.
func (c counters) compareRates(rollups ...rollup) {
	appends := c.readAgain("all events", plainPageViews, "write: upsert")
	for _, r := range rollups {
		upserts := c.readAgain(r.name+", upserts", withoutRules(r.table), "write: upsert, "+r.connector)
		merges := c.readAgain(r.name+", merges", r.table, "write: merge, "+r.connector)
		c.logf("%s: %.2f times the rate of upserts (%.2f uncorrected), and %.2f times that of storing all events (%.2f)", r.name,
			merges.rateOver(upserts), upserts.seconds/merges.seconds, merges.rateOver(appends), appends.seconds/merges.seconds)
	}
}
