package control_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/status"
	"nyala/store"
	"nyala/store/vfs"
)

func TestTabletLimitWhileANodeIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const days = 12
		c := clustertest.NewOf(t, 3, 3, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.TabletLimit = 12
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.Kill("n3", 1)
		c.ProduceOldDays(days)
		c.ProduceAt(time.Now().UnixMilli())
		c.AwaitRestored("events", "id", days+1)
		c.Start("n3")
		c.Await("n3", days+1)
		c.AwaitHealthy("n1")
		c.AwaitThat("n3 has all rows itself", func() bool {
			rows := int64(0)
			for _, p := range c.EventsTable().Partitions {
				if tablet, err := c.Nodes["n3"].Replicas.OpenTablet(p.Tablets[0]); err == nil {
					rows += tablet.Brief().Rows
				}
			}
			return rows == days+1
		})
	})
}

// withExpiredRange runs a test in which a tablet sleeps with one row, whose time is old. That lasts,
// because the range has expired and waits for a broken archive.
func withExpiredRange(t *testing.T, test func(c *clustertest.Cluster, old int64, repairArchive func())) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithSlowHeartbeats(t, 3, clustertest.RetainConfig("every: 1d, ahead: 0, retain: 30d")+
			"exports: [{table: events, to: /lake, keep_dropped: true}]\n")
		defer c.StopAll()
		old := time.Now().AddDate(0, 0, -5).UnixMilli()
		c.ProduceAt(old)
		c.Await("n3", 1)
		repair := c.Shared.Add(vfs.Rule{Op: vfs.OpCreate, Err: errors.New("broken")})
		c.Apply(clustertest.Adding(c.EditedTable("retain: 30d", "retain: 2d")))
		c.AwaitThat("the range sleeps", func() bool { return c.OldestTablet("n3").Asleep != nil })
		test(c, old, repair)
	})
}

// withMissedSleep runs a test in which n3 is up, and has one of the two rows of a sleeping tablet.
func withMissedSleep(t *testing.T, test func(c *clustertest.Cluster, repairArchive func())) {
	withExpiredRange(t, func(c *clustertest.Cluster, old int64, repair func()) {
		c.Kill("n3", 1)
		c.ProduceAt(old + 1)
		c.AwaitThat("it sleeps without n3", func() bool { return c.OldestTablet("n1").Missed != nil })
		c.Start("n3")
		c.AwaitThat("n3 is ready", c.Nodes["n3"].Ready)
		c.AwaitStatusText(false, "one on n3 missed a sleep, and the range has expired")
		test(c, repair)
	})
}

func TestReplicaThatMissedASleep(t *testing.T) {
	withMissedSleep(t, func(c *clustertest.Cluster, repairArchive func()) {
		c.Await("n3", 2)
		if _, err := c.Nodes["n3"].Replicas.OpenTablet(c.OldestTablet("n3").ID); err == nil {
			c.T.Fatal("n3 offers its stale files to backups and repairs")
		}
		_, err := c.Nodes["n1"].System.Commit(c.T.Context(), catalog.RecordPurge{Table: c.EventsTable().ID})
		c.Must(err)
		c.AwaitThat("n3 catches up, and finishes the purge", func() bool {
			n, _ := c.Nodes["n1"].Catalog.Snapshot().Node("n3")
			return n.PurgeDue == 0 && c.OldestTablet("n1").Missed == nil
		})
		time.Sleep(status.OverdueLimit)
		c.AwaitStatusText(false, "ago, but the archive in /lake/events does not have it")
		const metric = `nyala_cluster_table_retention_overdue_seconds{table="events"} `
		body := c.Request("n1", http.MethodGet, "/metrics").Body.String()
		if !strings.Contains(body, metric) || strings.Contains(body, metric+"0") {
			c.T.Errorf("%sis missing or 0", metric)
		}
		repairArchive()
		c.AwaitThat("the range is dropped", func() bool { return len(c.EventsTable().Dropped) > 0 })
		c.AwaitHealthy("n1")
	})
}

// wantPurgeWakes expects a purge to wake the oldest tablet, and to finish on all nodes.
func wantPurgeWakes(c *clustertest.Cluster) {
	id := c.OldestTablet("n1").ID
	for name, n := range c.Nodes { // or the purge would wake the tablet to truncate its log
		c.AwaitThat(name+" stops the replica", func() bool { return n.Replicas.Get(id) == nil })
	}
	wakes := c.OldestTablet("n1").Wakes
	_, err := c.Nodes["n1"].System.Commit(c.T.Context(), catalog.RecordPurge{Table: c.EventsTable().ID})
	c.Must(err)
	c.AwaitThat("each node finishes the purge", func() bool {
		return !slices.ContainsFunc(c.Nodes["n1"].Catalog.Snapshot().Nodes, func(n *catalog.Node) bool { return n.PurgeDue != 0 })
	})
	if c.OldestTablet("n1").Wakes == wakes {
		c.T.Error("the purge did not wake the tablet")
	}
}

// The missed write is a delete, so no compaction is due, and only n3 has the row.
func TestPurgeWakesAReplicaThatMissedASleep(t *testing.T) {
	withExpiredRange(t, func(c *clustertest.Cluster, _ int64, _ func()) {
		c.AwaitThat("n3 stops the replica", func() bool { return c.Nodes["n3"].Replicas.Get(c.OldestTablet("n3").ID) == nil })
		c.Stop("n3")
		_, err := clustertest.RequestDelete(c.T.Context(), c.AsAdmin("n1", true), "events", api.DeleteRequest{Where: []string{"id >= 0"}})
		c.Must(err)
		c.AwaitThat("it sleeps without n3", func() bool { return c.OldestTablet("n1").Missed != nil })
		if got := c.OldestTablet("n1").Asleep; got.Uncompacted || got.Rows != 0 {
			c.T.Fatalf("got %+v, want a compacted tablet without rows", got)
		}
		c.Start("n3")
		wantPurgeWakes(c)
	})
}

// A follower may still have the inputs of a compaction that the leader has finished.
func TestPurgeWakesAnUncompactedTablet(t *testing.T) {
	withExpiredRange(t, func(c *clustertest.Cluster, old int64, _ func()) {
		for _, d := range c.Disks {
			d.Add(vfs.Rule{Op: vfs.OpCreate, Path: "compacted-*", Err: errors.New("no compaction")})
		}
		c.ProduceAt(old + 1)
		c.AwaitThat("it sleeps uncompacted", func() bool {
			content := c.OldestTablet("n1").Asleep
			return content != nil && content.Uncompacted
		})
		wantPurgeWakes(c)
	})
}

// A dropped range cannot be woken to clean the replica that is behind, so it is removed.
func TestPurgeEndsTheHistoryOfAMissedDrop(t *testing.T) {
	withMissedSleep(t, func(c *clustertest.Cluster, repairArchive func()) {
		_, before := c.Count("n1", 0)
		repairArchive()
		c.AwaitThat("the range is dropped", func() bool { return len(c.EventsTable().Dropped) > 0 })
		time.Sleep(2 * time.Minute)
		if rows, _ := c.Count("n3", before); rows != 2 {
			c.T.Errorf("without a purge, the history has %d rows, want 2", rows)
		}
		_, err := c.Nodes["n1"].System.Commit(c.T.Context(), catalog.RecordPurge{Table: c.EventsTable().ID})
		c.Must(err)
		c.AwaitThat("the range is removed, and n3 finishes the purge", func() bool {
			n, _ := c.Nodes["n1"].Catalog.Snapshot().Node("n3")
			return n.PurgeDue == 0 && int64(c.EventsTable().Forgotten) >= before
		})
	})
}

func TestRecoveryFromAReplicaThatMissedASleep(t *testing.T) {
	withMissedSleep(t, func(c *clustertest.Cluster, _ func()) {
		id := fmt.Sprint(c.OldestTablet("n3").ID)
		c.Kill("n1", 1)
		c.Kill("n2", 1)
		time.Sleep(10 * time.Second)
		done, err := c.Recovery("n3", http.MethodPost, "n1", "n2")
		c.Must(err)
		if !slices.ContainsFunc(done.Tablets, func(l api.LostTablet) bool { return l.ID == id && l.Node == "n3" && !l.Whole }) {
			c.T.Fatalf("tablet %s is lost, or counts as complete: %+v", id, done.Tablets)
		}
		c.AwaitThat("the missing row is read again", func() bool { rows, _ := c.Rows("n3"); return len(rows) == 2 })
	})
}

func TestDropDoesNotWaitForACompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithSlowHeartbeats(t, 1, clustertest.RetainConfig("every: 1d, ahead: 0, retain: 30d"))
		defer c.StopAll()
		held := &clustertest.Trap{Point: store.CompactWritten.String(), Hold: make(chan struct{})}
		c.ArmTrap(held)
		defer close(held.Hold)
		for i := range 2 {
			c.ProduceAt(time.Now().AddDate(0, 0, -5).UnixMilli() + int64(i))
			c.Await("n1", i+1)
			c.Must(c.Nodes["n1"].Checkpoint(t.Context()))
		}
		if !held.Await(15 * time.Minute) {
			t.Fatal("the closed tablet is not compacted")
		}
		time.Sleep(10 * time.Second)
		if c.OldestTablet("n1").Asleep != nil {
			t.Fatal("the compaction got no time, although nothing waits")
		}
		c.Apply(clustertest.Adding(c.EditedTable("retain: 30d", "retain: 2d")))
		c.Await("n1", 0)
	})
}
