package connector

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	exportplace "nyala/connector/export/place"
	"nyala/connector/iceberg"
	"nyala/connector/internal/status"
	"nyala/connector/read/query"
	"nyala/store/vfs"
	"nyala/tools/exported"
)

var exportEvery = flag.Duration("export-every", 30*time.Second, "an hour of TestADayOfExports, in simulated time")

// mount is a node's disk with a shared disk mounted at /lake. A power cut disconnects both.
type mount struct{ own, shared vfs.FS }

func (m mount) of(name string) vfs.FS {
	if _, err := m.own.Stat("/"); err == nil && strings.HasPrefix(name, "/lake") {
		return m.shared
	}
	return m.own
}

func (m mount) Open(name string) (vfs.File, error)     { return m.of(name).Open(name) }
func (m mount) Create(name string) (vfs.File, error)   { return m.of(name).Create(name) }
func (m mount) OpenFile(name string) (vfs.File, error) { return m.of(name).OpenFile(name) }
func (m mount) Rename(from, to string) error           { return m.of(to).Rename(from, to) }
func (m mount) Remove(name string) error               { return m.of(name).Remove(name) }
func (m mount) MkdirAll(dir string) error              { return m.of(dir).MkdirAll(dir) }
func (m mount) List(dir string) ([]string, error)      { return m.of(dir).List(dir) }
func (m mount) Stat(name string) (int64, error)        { return m.of(name).Stat(name) }
func (m mount) SyncDir(dir string) error               { return m.of(dir).SyncDir(dir) }
func (m mount) Lock(name string) (io.Closer, error)    { return m.of(name).Lock(name) }

// awaitExport waits for an export as of a time or later.
func (c *cluster) awaitExport(id string, at time.Time) (e api.Export) {
	c.t.Helper()
	c.awaitThat("an export is written", func() bool {
		e = c.nodes[id].status(c.t.Context()).Exports[0]
		return e.Last != nil && e.Last.Timestamp >= at.UnixMicro()
	})
	return e
}

// wantExported compares the last export with the table as of its timestamp.
func (c *cluster) wantExported(id string, records int) {
	c.t.Helper()
	ctx := c.t.Context()
	p, _ := exportplace.Open("/lake/events", exportplace.Options{FS: c.shared})
	snapshots, err := exported.Snapshots(ctx, p)
	if err != nil {
		c.t.Fatal(err)
	}
	last := snapshots[len(snapshots)-1]
	rows, err := c.nodes[id].reader.Rows(ctx, "events", query.Request{At: last.ID})
	if err != nil {
		c.t.Fatal(err)
	}
	want, err1 := exported.Texts(rows.Stream)
	got, err2 := exported.Rows(ctx, p, last, rows.Columns)
	if slices.Sort(want); err1 != nil || err2 != nil || len(want) == 0 || !slices.Equal(got, want) {
		c.t.Fatalf("export %d has %d rows that are not the table's %d: %v, %v", last.Sequence, len(got), len(want), err1, err2)
	}
	if offsets := last.Summary[iceberg.OffsetsKey]; !strings.Contains(offsets, fmt.Sprintf(`"complete_below":%d,"nothing_from":%[1]d}`,
		records)) {
		c.t.Errorf("export %d has the offsets %s, want %d", last.Sequence, offsets, records)
	}
}

// TestADayOfExports has updates, deletes, late rows, and ranges that sleep and are dropped. Writers
// lose power, or hang and are cut off, in the middle of an export. The history is long enough to
// compare such an export with the table. With -export-every 1h it is shorter than the interval.
func TestADayOfExports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hour, hours := *exportEvery, 24
		if testing.Short() {
			hours = 6
		}
		seconds := int(hour.Seconds())
		config := retainConfig(fmt.Sprintf("every: %ds, ahead: 0, retain: %ds", 4*seconds, 10*seconds))
		config = strings.Replace(config, "connectors:", "    hash: {columns: [id], buckets: 1}\n    history: 3m\nconnectors:", 1) +
			fmt.Sprintf("    write: changes\nexports: [{table: events, to: /lake, every: %ds, keep: %ds}]\n", seconds, 3*seconds)
		c := newClusterOf(t, 3, 3, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.shared, c.sleep = vfs.NewFaulty(vfs.NewMem()), 10*time.Second
		c.timings.Heartbeat, c.timings.Commit = 2*time.Second, time.Second
		c.startAll()
		defer c.stopAll()
		c.awaitExport("n1", time.Now())
		records := 0
		var times []int64
		for h := range hours {
			times = append(times, time.Now().UnixMilli())
			var values []string
			for i := range 60 { // 50 new rows; the others belong to earlier hours
				at, id, deleted := times[h], i, false
				if i >= 50 {
					at, id, deleted = times[max(0, h-1-h%7)], c.rng.IntN(70), i%2 == 0
				}
				values = append(values, fmt.Sprintf(`{"at":%d,"id":%d,"text":"%d","__deleted":"%t"}`, at, id, h, deleted))
			}
			c.produceValues(values...)
			records += len(values)
			c.awaitDecided("n1", int64(records))
			due := time.Now().Truncate(hour).Add(hour)
			if h%3 == 2 {
				c.interruptExport(due, h%2 == 0, records)
				continue
			}
			time.Sleep(time.Until(due))
			if e := c.awaitExport("n1", due); e.Last.WrittenRows > 55 || e.Last.RepairedTablets > 0 {
				t.Errorf("hour %d: more than the changes were written: %+v", h, e.Last)
			}
			c.wantExported("n1", records)
		}
		c.exportThroughAFailure(records)
	})
}

// interruptExport stops the writer of the next export at one of its files, until another node has
// written the export.
func (c *cluster) interruptExport(due time.Time, kill bool, records int) {
	hang := make(chan struct{})
	c.shared.Add(vfs.Rule{Op: vfs.OpRename, Path: "*-nyala-*", After: c.rng.IntN(3), Count: 1, Hang: hang})
	time.Sleep(time.Until(due) + 3*time.Second)
	e := c.nodes["n1"].status(c.t.Context()).Exports[0]
	if e.State != api.ExportRunning {
		c.t.Errorf("no export hangs: %+v", e)
	}
	other := map[bool]string{false: "n1", true: "n2"}[e.Node == "n1"]
	if kill {
		time.AfterFunc(time.Millisecond, func() { close(hang) })
		c.kill(e.Node, 0.5)
		c.awaitExport(other, due)
		c.start(e.Node)
	} else {
		c.isolate(e.Node, true)
		c.awaitExport(other, due)
		c.isolate(e.Node, false)
		close(hang)
	}
	time.Sleep(time.Second)
	c.wantExported(other, records)
	c.awaitHealthy(other)
}

// exportThroughAFailure requests an export from each node, during and after a failure of the shared
// disk.
func (c *cluster) exportThroughAFailure(records int) {
	post := func(id string) (done []api.Export, _ error) {
		client := api.Client{Server: id + ":7481", HTTP: c.nodes[id].peers.Users}
		res, err := client.Do(c.t.Context(), http.MethodPost, "/api/v1/exports", nil, nil)
		if err != nil {
			return nil, err
		}
		defer res.Body.Close()
		err = json.NewDecoder(res.Body).Decode(&done)
		return done, err
	}
	repair := c.shared.Add(vfs.Rule{Op: vfs.OpCreate, Err: errors.New("the disk is full")})
	time.Sleep(2 * *exportEvery)
	c.wantWarning("n1", "the disk is full")
	e := c.nodes["n1"].status(c.t.Context()).Exports[0]
	want := e.LagSeconds // for a node that became the writer during the failure: how long it has tried
	if e.Last != nil {
		want = time.Since(time.UnixMicro(e.Last.Timestamp)).Seconds()
	}
	if lag := c.metric(e.Node, "nyala_export_lag_seconds"); lag <= 0 || math.Abs(lag-want) > status.Timeout.Seconds()+1 {
		c.t.Errorf("got a lag of %.0f s, want %.0f s", lag, want)
	}
	for id := range c.nodes {
		if _, err := post(id); err == nil || !strings.Contains(err.Error(), "the disk is full") {
			c.t.Errorf("%s: got %v, want the cause", id, err)
		}
	}
	repair()
	for id := range c.nodes {
		time.Sleep(time.Second)
		asked := time.Now().UnixMicro()
		if done, err := post(id); err != nil || done[0].Last.Timestamp < asked || done[0].Last.WrittenRows != 0 {
			c.t.Errorf("%s: got %s, %v", id, text(done), err)
		}
	}
	c.wantExported("n1", records)
}
