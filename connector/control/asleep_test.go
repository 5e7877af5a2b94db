package control_test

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
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/ingest"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// TestOldRangesSleep writes rows for several days. Their tablets sleep once the writes stop. They
// stay readable, also after a cluster restart, and late rows wake them.
func TestOldRangesSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 3, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
		c.SleepAfter = 20 * time.Second
		c.StartAll()
		now := time.Now().Add(time.Hour) // it is midnight
		var times []int64
		for day := range 10 {
			for i := range 20 {
				times = append(times, now.AddDate(0, 0, -day).UnixMilli()-int64(i))
			}
		}
		c.ProduceAt(times...)
		c.Await("n1", 200)
		c.AwaitAsleep(8, 3) // all but today, tomorrow and yesterday
		_, before := c.Count("n1", 0)
		c.Await("n2", 200)

		c.ProduceAt(now.AddDate(0, 0, -5).UnixMilli()-1000, now.AddDate(0, 0, -7).UnixMilli()-1000)
		c.Await("n3", 202)
		if asleep, _ := c.Asleep("n3"); asleep != 6 {
			t.Errorf("%d tablets sleep while two have late rows, want 6", asleep)
		}
		if rows, _ := c.Count("n2", before); rows != 200 {
			t.Errorf("as of before the late rows there are %d, want 200", rows)
		}
		c.AwaitAsleep(8, 3)
		if s := c.AwaitHealthy("n1"); len(s.Warnings) > 0 {
			t.Errorf("got warnings %q", s.Warnings)
		}
		for _, n := range c.Config.Cluster.Nodes {
			c.Kill(n.ID, 0.5)
		}
		c.StartAll()
		c.Await("n2", 202)
		c.AwaitAsleep(8, 3)
		for id, n := range c.Nodes { // none of their log entries pins a segment
			for _, tablet := range n.Catalog.Snapshot().Tablets {
				if bytes := n.Raft.Bytes(raftlog.GroupID(tablet.ID), 0); tablet.Asleep != nil && bytes > 0 {
					t.Errorf("node %s: the log has %d bytes of tablet %d, which sleeps", id, bytes, tablet.ID)
				}
			}
		}
		if got, want := len(c.Nodes["n1"].Catalog.Snapshot().Tablets), int(catalog.SystemTablet)+3+11; got != want {
			t.Errorf("got %d tablets, want %d", got, want)
		}
		c.StopAll()
	})
}

// TestVerifyAsleep verifies a single-node table whose old tablets sleep. One of them holds only
// replayed dead letters.
func TestVerifyAsleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
		c.SleepAfter = 20 * time.Second
		c.StartAll()
		now := time.Now().Add(time.Hour)
		var times []int64
		for i := range 40 {
			times = append(times, now.AddDate(0, 0, -i%4).UnixMilli())
		}
		c.ProduceAt(times...)
		c.Await("n1", 40)
		c.AwaitAsleep(2, 3)
		c.WantExact("n1", "events", 40)

		topic := c.Nodes["n1"].Catalog.Checkpoints()[0].Source.Topic
		rows := ingest.SystemRows(schema.DeadLetters())
		for at := range int64(30) { // offsets beyond what was read, so that they are not fetched from Kafka
			event := fmt.Sprintf(`{"id":%d,"at":%d}`, 1000+at, now.AddDate(0, 0, -6).UnixMilli())
			for i, v := range []schema.Value{
				{Bytes: topic[:]}, {}, clustertest.Int(1000 + at), clustertest.String("app"), clustertest.String("app"),
				clustertest.Int(now.UnixMicro()),
				schema.Null, clustertest.String(event), schema.Null, clustertest.String("decode"), clustertest.String("bad_type"),
				clustertest.Int(now.UnixMicro()),
			} {
				rows.Columns[i].AppendValue(v)
			}
		}
		w := ingest.TableWriter{Router: c.Nodes["n1"].Router, Write: c.Nodes["n1"].Router.WriteRows}
		if err := w.WriteRows(context.Background(), schema.DeadLettersTable, rows, batch.Insert); err != nil {
			t.Fatal(err)
		}
		if got, err := c.ReplayOn("n1", replay.Request{}); err != nil || got.Replayed != 30 {
			t.Fatalf("replay: %+v, %v", got, err)
		}
		c.WantExact("n1", "events", 70)
		c.AwaitAsleep(3, 3)
		c.WantExact("n1", "events", 70)
		c.StopAll()
	})
}

// TestDamageAsleep damages a sleeping tablet's files on one node. The damage is detected without
// any read, and repaired from a node where the tablet also sleeps. The files are then closed.
func TestDamageAsleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 3, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.SleepAfter, c.Timings.Heartbeat, c.Timings.Commit = 20*time.Second, 2*time.Second, time.Second
		c.StartAll()
		c.ProduceAt(time.Now().AddDate(0, 0, -5).UnixMilli())
		c.Await("n1", 1)
		c.AwaitAsleep(1, 2)
		files := c.Disks["n2"].Mem
		var damaged string
		for _, tablet := range c.Nodes["n2"].Catalog.Snapshot().Tablets {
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
		for id, n := range c.Nodes {
			if open, _ := n.Replicas.Counts(); open > 0 {
				t.Errorf("node %s: the files of %d sleeping tablets are idle but still open", id, open)
			}
		}
		c.StopAll()
	})
}

// TestSleepAfterRepair: a replica that was repaired shortly before its tablet went to sleep is
// intact, and the status says so.
func TestSleepAfterRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 3, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.SleepAfter, c.Timings.Heartbeat, c.Timings.Commit = 20*time.Second, 2*time.Second, time.Second
		c.StartAll()
		defer c.StopAll()
		c.ProduceAt(time.Now().AddDate(0, 0, -5).UnixMilli())
		c.Await("n2", 1)
		table, _ := c.Nodes["n2"].Catalog.Snapshot().Table("events")
		r := c.Nodes["n2"].Replicas.Get(table.Partitions[0].Tablets[0])
		broken := store.AdvanceEntry(1)
		broken[len(broken)-1] ^= 1
		r.Tablet.Apply([]store.Entry{{Index: r.Group.Applied() + 1, Term: 99, Data: broken}})
		if r.Tablet.Err() == nil {
			t.Fatal("the tablet took a damaged entry")
		}
		c.AwaitAsleep(1, 2)
		c.AwaitHealthy("n1")
	})
}

// TestForgottenConnectorKeepsRangesAwake removes a connector from the file before its checkpoint
// has passed the table's rows. Its tablets do not sleep, and the status names the remedy.
func TestForgottenConnectorKeepsRangesAwake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.SleepAfter = 20 * time.Second
		c.StartAll()
		c.ProduceAt(time.Now().AddDate(0, 0, -5).UnixMilli())
		for len(c.Nodes["n1"].Catalog.Snapshot().Tablets) < 7 { // until the row's range is created
			time.Sleep(time.Millisecond)
		}
		for rows, _ := c.Rows("n1"); len(rows) == 0; rows, _ = c.Rows("n1") {
			time.Sleep(time.Millisecond)
		}
		c.Kill("n1", 1)
		without := *c.Config
		without.Connectors = nil
		c.Configs["n1"] = &without
		c.Start("n1")
		time.Sleep(12 * time.Minute)
		if asleep, _ := c.Asleep("n1"); asleep != 0 {
			t.Fatalf("%d tablets sleep", asleep)
		}
		const want = "old ranges cannot sleep or be dropped until app has reread some records"
		if s := c.Nodes["n1"].Cluster.Status(context.Background()); !strings.Contains(strings.Join(s.Warnings, "\n"), want) {
			t.Errorf("got warnings %q, want %q", s.Warnings, want)
		}
		delete(c.Configs, "n1")
		c.Kill("n1", 1)
		c.Start("n1")
		c.AwaitAsleep(1, 2)
		c.StopAll()
	})
}
