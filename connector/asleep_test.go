package connector

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/catalog"
	"nyala/connector/internal/replay"
	"nyala/connector/read/query"
	"nyala/ingest"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// asleep counts a table's sleeping tablets according to a node's catalog, and those running on that
// node.
func (c *cluster) asleep(id string) (asleep, running int) {
	n := c.nodes[id]
	view := n.catalog.Snapshot()
	table, _ := view.Table("events")
	for _, t := range view.Tablets {
		if t.Table == table.ID && t.Asleep != nil {
			asleep++
		}
		if t.Table == table.ID && n.replicas.Get(t.ID) != nil {
			running++
		}
	}
	return asleep, running
}

// awaitAsleep waits until all nodes have the given numbers of sleeping and running tablets.
func (c *cluster) awaitAsleep(asleep, running int) {
	c.t.Helper()
	var gotAsleep, gotRunning int
	for id := range c.nodes {
		for range 1800 {
			if gotAsleep, gotRunning = c.asleep(id); gotAsleep == asleep && gotRunning == running {
				break
			}
			time.Sleep(time.Second)
		}
		if gotAsleep != asleep || gotRunning != running {
			c.t.Fatalf("node %s: %d tablets sleep and %d run, want %d and %d", id, gotAsleep, gotRunning, asleep, running)
		}
	}
}

// count queries a node for the number of rows at a timestamp; 0 means now.
func (c *cluster) count(id string, at int64) (rows, timestamp int64) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	r, err := c.nodes[id].reader.Rows(ctx, "events", query.Request{Count: true, At: at})
	if err != nil {
		c.t.Fatalf("node %s: count as of %d: %v", id, at, err)
	}
	defer r.Stream.Close()
	for {
		b, err := r.Stream.Next()
		if err != nil {
			return rows, r.Timestamp
		}
		rows += int64(b.Rows)
	}
}

// TestOldRangesSleep writes rows for several days. Their tablets sleep once the writes stop. They
// stay readable, also after a cluster restart, and late rows wake them.
func TestOldRangesSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 3, 3, 1, rangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
		c.sleep = 20 * time.Second
		c.startAll()
		now := time.Now().Add(time.Hour) // it is midnight
		var times []int64
		for day := range 10 {
			for i := range 20 {
				times = append(times, now.AddDate(0, 0, -day).UnixMilli()-int64(i))
			}
		}
		c.produceAt(times...)
		c.await("n1", 200)
		c.awaitAsleep(8, 3) // all but today, tomorrow and yesterday
		_, before := c.count("n1", 0)
		c.await("n2", 200)

		c.produceAt(now.AddDate(0, 0, -5).UnixMilli()-1000, now.AddDate(0, 0, -7).UnixMilli()-1000)
		c.await("n3", 202)
		if asleep, _ := c.asleep("n3"); asleep != 6 {
			t.Errorf("%d tablets sleep while two have late rows, want 6", asleep)
		}
		if rows, _ := c.count("n2", before); rows != 200 {
			t.Errorf("as of before the late rows there are %d, want 200", rows)
		}
		c.awaitAsleep(8, 3)
		if s := c.awaitHealthy("n1"); len(s.Warnings) > 0 {
			t.Errorf("got warnings %q", s.Warnings)
		}
		for _, n := range c.config.Cluster.Nodes {
			c.kill(n.ID, 0.5)
		}
		c.startAll()
		c.await("n2", 202)
		c.awaitAsleep(8, 3)
		for id, n := range c.nodes { // none of their log entries pins a segment
			for _, tablet := range n.catalog.Snapshot().Tablets {
				if bytes := n.raft.Bytes(raftlog.GroupID(tablet.ID), 0); tablet.Asleep != nil && bytes > 0 {
					t.Errorf("node %s: the log has %d bytes of tablet %d, which sleeps", id, bytes, tablet.ID)
				}
			}
		}
		if got, want := len(c.nodes["n1"].catalog.Snapshot().Tablets), int(catalog.SystemTablet)+3+11; got != want {
			t.Errorf("got %d tablets, want %d", got, want)
		}
		c.stopAll()
	})
}

// TestVerifyAsleep verifies a single-node table whose old tablets sleep. One of them holds only
// replayed dead letters.
func TestVerifyAsleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 1, 1, 1, rangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
		c.sleep = 20 * time.Second
		c.startAll()
		now := time.Now().Add(time.Hour)
		var times []int64
		for i := range 40 {
			times = append(times, now.AddDate(0, 0, -i%4).UnixMilli())
		}
		c.produceAt(times...)
		c.await("n1", 40)
		c.awaitAsleep(2, 3)
		c.wantExact("n1", "events", 40)

		topic := c.nodes["n1"].catalog.Checkpoints()[0].Source.Topic
		rows := ingest.SystemRows(schema.DeadLetters())
		for at := range int64(30) { // offsets beyond what was read, so that they are not fetched from Kafka
			event := fmt.Sprintf(`{"id":%d,"at":%d}`, 1000+at, now.AddDate(0, 0, -6).UnixMilli())
			for i, v := range []schema.Value{
				{Bytes: topic[:]}, {}, number(1000 + at), words("app"), words("app"), number(now.UnixMicro()),
				schema.Null, words(event), schema.Null, words("decode"), words("bad_type"), number(now.UnixMicro()),
			} {
				rows.Columns[i].AppendValue(v)
			}
		}
		w := ingest.TableWriter{Router: c.nodes["n1"].router, Write: c.nodes["n1"].router.writeRows}
		if err := w.WriteRows(context.Background(), schema.DeadLettersTable, rows, batch.Insert); err != nil {
			t.Fatal(err)
		}
		if got, err := c.replayOn("n1", replay.Request{}); err != nil || got.Replayed != 30 {
			t.Fatalf("replay: %+v, %v", got, err)
		}
		c.wantExact("n1", "events", 70)
		c.awaitAsleep(3, 3)
		c.wantExact("n1", "events", 70)
		c.stopAll()
	})
}

// TestDamageAsleep damages a sleeping tablet's files on one node. The damage is detected without
// any read, and repaired from a node where the tablet also sleeps. The files are then closed.
func TestDamageAsleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 3, 3, 1, rangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.sleep, c.timings.Heartbeat, c.timings.Commit = 20*time.Second, 2*time.Second, time.Second
		c.startAll()
		c.produceAt(time.Now().AddDate(0, 0, -5).UnixMilli())
		c.await("n1", 1)
		c.awaitAsleep(1, 2)
		files := c.disks["n2"].Mem
		var damaged string
		for _, tablet := range c.nodes["n2"].catalog.Snapshot().Tablets {
			names, err := files.List(fmt.Sprintf("data/n2/tablets/%d", tablet.ID))
			if tablet.Asleep == nil || err != nil {
				continue
			}
			i := slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, ".parquet") })
			damaged = fmt.Sprintf("data/n2/tablets/%d/%s", tablet.ID, names[i])
		}
		want, err := vfs.ReadFile(files, damaged)
		if err != nil {
			t.Fatal(err)
		}
		broken := bytes.Clone(want)
		broken[len(broken)/2] ^= 1
		if err := vfs.ReplaceFile(files, damaged, broken); err != nil {
			t.Fatal(err)
		}
		time.Sleep(15 * time.Minute)
		if got, err := vfs.ReadFile(files, damaged); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is still damaged, %v", damaged, err)
		}
		for id, n := range c.nodes {
			if open, _ := n.replicas.Counts(); open > 0 {
				t.Errorf("node %s: the files of %d sleeping tablets are idle but still open", id, open)
			}
		}
		c.stopAll()
	})
}

// TestSleepAfterRepair: a replica that was repaired shortly before its tablet went to sleep is
// intact, and the status says so.
func TestSleepAfterRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 3, 3, 1, rangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.sleep, c.timings.Heartbeat, c.timings.Commit = 20*time.Second, 2*time.Second, time.Second
		c.startAll()
		defer c.stopAll()
		c.produceAt(time.Now().AddDate(0, 0, -5).UnixMilli())
		c.await("n2", 1)
		table, _ := c.nodes["n2"].catalog.Snapshot().Table("events")
		r := c.nodes["n2"].replicas.Get(table.Partitions[0].Tablets[0])
		broken := store.AdvanceEntry(1)
		broken[len(broken)-1] ^= 1
		if r.Tablet.Apply([]store.Entry{{Index: r.Group.Applied() + 1, Term: 99, Data: broken}}); r.Tablet.Err() == nil {
			t.Fatal("the tablet took a damaged entry")
		}
		c.awaitAsleep(1, 2)
		c.awaitHealthy("n1")
	})
}

// TestForgottenConnectorKeepsRangesAwake removes a connector from the file before its checkpoint
// has passed the table's rows. Its tablets do not sleep, and the status names the remedy.
func TestForgottenConnectorKeepsRangesAwake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 1, 1, 1, rangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.sleep = 20 * time.Second
		c.startAll()
		c.produceAt(time.Now().AddDate(0, 0, -5).UnixMilli())
		for len(c.nodes["n1"].catalog.Snapshot().Tablets) < 7 { // until the row's range is created
			time.Sleep(time.Millisecond)
		}
		for rows, _ := c.rows("n1"); len(rows) == 0; rows, _ = c.rows("n1") {
			time.Sleep(time.Millisecond)
		}
		c.kill("n1", 1)
		without := *c.config
		without.Connectors = nil
		c.given["n1"] = &without
		c.start("n1")
		time.Sleep(12 * time.Minute)
		if asleep, _ := c.asleep("n1"); asleep != 0 {
			t.Fatalf("%d tablets sleep", asleep)
		}
		const want = "old ranges cannot sleep or be dropped until app has reread some records"
		if s := c.nodes["n1"].status(context.Background()); !strings.Contains(strings.Join(s.Warnings, "\n"), want) {
			t.Errorf("got warnings %q, want %q", s.Warnings, want)
		}
		delete(c.given, "n1")
		c.kill("n1", 1)
		c.start("n1")
		c.awaitAsleep(1, 2)
		c.stopAll()
	})
}
