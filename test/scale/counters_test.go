//go:build external

package scale

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

const (
	countersTable = "columns: [{name: user, type: int64}, {name: events, type: int64, merge: sum}, " +
		"{name: revenue, type: 'decimal(18,2)', merge: sum}, {name: first_visit, type: timestamp, merge: min}, " +
		"{name: last_visit, type: timestamp, merge: max}], primary_key: [user], hash: {buckets: 4}"
	countersMapping = ", constants: {events: 1}, fields: {first_visit: at, last_visit: at}"
)

// purchases are events of random users at random times. A user has some in each partition.
type purchases struct {
	users int64
	copy  *bufio.Writer // gets each record, for DuckDB
}

func (v *purchases) generate(r *record, i int64) {
	const firstMillis, monthMillis = 1_790_000_000_000, 30 * 86_400_000
	r.integer("user", noise(i, 0)%v.users)
	r.hundredths("revenue", noise(i, 1)%100_000)
	r.timestamp("at", firstMillis+noise(i, 2)%monthMillis)
	fmt.Fprintf(v.copy, "{%s}\n", r.text[1:]) // Flush returns the error
}

// counters is a run whose topic keeps all its records.
type counters struct {
	*run
	python string
}

// testCounters checks the totals after kills. Then it reads the same topic with upserts and merges in
// turn. Their rates are only reported, because they depend on the machine.
func testCounters(t *testing.T) {
	python, err := foreign.Python("../interop/engines/requirements-duckdb.txt")
	rig.Check(t, err)
	c := counters{python: python, run: begin(t, setup{name: "counters", binary: currentBinary(t), replicas: 3, memoryMiB: 1024,
		table: countersTable, connector: "write: merge" + countersMapping})}
	c.topic.keep.Store(true)
	events, err := os.Create(c.file("events.json"))
	rig.Check(t, err)
	defer os.Remove(events.Name())
	defer events.Close()
	v := &purchases{users: scaled(100e3), copy: bufio.NewWriter(events)}
	c.ingestWithKills(v, scaled(10e6), 1)
	rig.Check(t, v.copy.Flush())
	c.checkTotals()
	c.verify()
	c.flush()
	c.eventually("all replicas have the same files", c.replicasAgree)

	var upserts, merges float64
	for range 2 {
		upserts += c.readAgain("upsert", withoutRules(countersTable), "write: upsert"+countersMapping).seconds
		merges += c.readAgain("merge", countersTable, "write: merge"+countersMapping).seconds
	}
	c.logf("merges have %.2f times the rate of upserts", upserts/merges)
	c.checkTotals()
	c.checkEnd()
}

// withoutRules removes the merge rules from the definition of a table.
func withoutRules(table string) string {
	return regexp.MustCompile(`, (merge|by): \w+`).ReplaceAllString(table, "")
}

// ingestWithKills kills each node, and then all at once, while records are in flight. It returns when
// that many connectors have stored all records.
func (c counters) ingestWithKills(v generator, total int64, connectors int) {
	send := func(eighths int64) {
		for until := total / partitions * eighths / 8 * partitions; c.topic.sent < until; {
			rig.Check(c.t, c.topic.send(c.t.Context(), v, min(batchRecords, (until-c.topic.sent)/partitions)))
		}
	}
	for i, killed := range [][]*rig.Node{c.Nodes[:1], c.Nodes[1:2], c.Nodes[2:], c.Nodes} {
		before := c.topic.sent
		send(int64(2*i + 1))
		c.watch(func(stored int64) bool { return stored > before })
		for _, n := range killed {
			c.kill(n)
			c.logf("killed %s at %d of %d records", n.ID, c.history.stored(), c.topic.sent)
		}
		send(int64(2*i + 2))
		if len(killed) == 1 {
			c.watch(func(stored int64) bool { return stored == c.topic.sent })
		}
		c.Start(c.t, killed...)
		c.await("a healthy cluster", c.healthy)
	}
	c.await("the last checkpoints", func() error {
		offsets, err := c.offsets()
		behind := slices.ContainsFunc(offsets, func(o api.Offset) bool { return o.Checkpoint < total/partitions })
		if len(offsets) < connectors*partitions || behind {
			return fmt.Errorf("got %+v, %v", offsets, err)
		}
		return nil
	})
}

// watch passes the number of records that the slowest connector has stored to done, until that
// returns true.
func (c counters) watch(done func(stored int64) bool) {
	w := rig.Wait{Timeout: timeout, Every: 20 * time.Millisecond, Abort: c.Exited}
	rig.Check(c.t, w.Until(c.t.Context(), func(context.Context) error {
		offsets, err := c.offsets()
		byConnector := map[string]int64{"c": 0}
		for _, o := range offsets {
			byConnector[o.Connector] += max(o.Watermark, o.Checkpoint, 0)
		}
		stored := slices.Min(slices.Collect(maps.Values(byConnector)))
		if err == nil && !done(stored) {
			return fmt.Errorf("%d of %d records are stored", stored, c.topic.sent)
		}
		return err
	}))
}

// reading is what the nodes have spent from a topic's first record to its last.
type reading struct {
	seconds, cpuSeconds float64
	referenceMicros     float64 // shows how slow the cores were meanwhile
}

// rateOver returns the ratio of r's rate to that of another reading, if the cores had been equally fast.
func (r reading) rateOver(other reading) float64 {
	return other.seconds / other.referenceMicros / (r.seconds / r.referenceMicros)
}

// readAgain replaces the table and its connector, and waits until they have the entire topic.
func (c counters) readAgain(name, table, connector string) reading {
	c.command("table", "drop", "t", "--yes")
	var request api.ApplyRequest // unlike nyala apply, it returns before the connector runs
	request.Text = fmt.Sprintf(definitionText, table, c.name, connector)
	response, err := c.client().Do(c.t.Context(), http.MethodPost, "/api/v1/definition", nil, request)
	rig.Check(c.t, err)
	rig.Check(c.t, response.Body.Close())
	began, cpu := time.Now(), c.history.account(c.Nodes).cpuSeconds
	c.watch(func(stored int64) bool {
		if stored == 0 {
			began, cpu = time.Now(), c.history.account(c.Nodes).cpuSeconds
		}
		return stored > 0
	})
	c.logf("%s: reading at http://%s", name, c.client().Server)
	reference := c.referenceMicros(func() { c.watch(func(stored int64) bool { return stored == c.topic.sent }) })
	took, records := reading{time.Since(began).Seconds(), c.history.account(c.Nodes).cpuSeconds - cpu, reference}, float64(c.topic.sent)
	c.logf("%s: %.0f records a second, %.2f us of CPU each, while the reference work took %.0f us",
		name, records/took.seconds, took.cpuSeconds*1e6/records, reference)
	return took
}

// saveRows writes all rows of a table to a CSV file in the run's folder.
func (c counters) saveRows(table, file string) {
	response, err := c.client().Do(c.t.Context(), http.MethodGet, "/api/v1/tables/"+table+"/rows", url.Values{"format": {"csv"}}, nil)
	rig.Check(c.t, err)
	defer response.Body.Close()
	rows, err := io.ReadAll(response.Body)
	rig.Check(c.t, err)
	rig.Check(c.t, os.WriteFile(c.file(file), rows, 0o644))
}

func (c counters) checkTotals() {
	c.saveRows("t", "rows.csv")
	out, err := exec.CommandContext(c.t.Context(), c.python, "counters.py", c.file("events.json"), c.file("rows.csv")).CombinedOutput()
	c.check(err == nil, "the table equals DuckDB's group by: %s", bytes.TrimSpace(out))
}

func (c counters) verify() {
	var v api.Verification
	if _, err := c.nyala(&v, "verify", "t", "--json"); err != nil {
		c.check(false, "%v", err)
	}
	c.check(v.Exact && v.NotCheckable == 0 && v.Records == c.topic.sent, "nyala verify: %d records, %d rows, %d not checkable",
		v.Records, v.Rows, v.NotCheckable)
}
