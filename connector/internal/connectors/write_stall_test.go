package connectors_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store"
)

// duringAStall runs an operation while a compaction takes long, and records wait for it. The compaction
// continues after the given time. No record may be lost.
func duringAStall(t *testing.T, lasts time.Duration, operation func(*clustertest.Cluster, *store.Tablet)) {
	synctest.Test(t, func(t *testing.T) {
		const flushes = 26
		c := clustertest.New(t, 3, 3, 1)
		c.Config = c.EditedFile("buckets: 2", "buckets: 1")
		c.AllowVault()
		c.Flush.Age = time.Second
		slow := &clustertest.Trap{Point: store.CompactWritten.String(), Hold: make(chan struct{})}
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.ArmTrap(slow)
		for i := range flushes { // each file covers the middle keys
			c.ProduceValues(fmt.Sprintf(`{"tenant":0,"id":%d}`, i), fmt.Sprintf(`{"tenant":0,"id":%d}`, 2*flushes-1-i))
			time.Sleep(3 * time.Second)
		}
		time.AfterFunc(lasts, func() { close(slow.Hold) })
		c.AwaitStatusText(false, "writes are stalled")
		operation(c, c.Nodes["n1"].Tablets.Tablet(store.ID(c.EventsTable().Partitions[0].Tablets[0])))
		<-slow.Hold
		c.Await("n1", 2*flushes)
		c.AwaitHealthy("n1")
	})
}

func TestWritesStallAtTheHeightLimit(t *testing.T) {
	duringAStall(t, 15*time.Second, func(c *clustertest.Cluster, tablet *store.Tablet) {
		if got := tablet.Brief().Height; got != 19 && got != 20 {
			c.T.Errorf("got a height of %d, want 19 or 20", got)
		}
		if got := c.Post("n2", "", `{"tenant":0,"id":0,"kafka_partition":0,"kafka_offset":0}`); got.Error.Code != "" {
			c.T.Errorf("a write during the stall: %+v", got.Error)
		}
	})
}

func TestRebuildDuringAStall(t *testing.T) {
	duringAStall(t, 90*time.Second, func(c *clustertest.Cluster, _ *store.Tablet) {
		c.BeginRebuild("buckets: 1", "buckets: 2")
		c.AwaitRebuild("n1")
	})
}

func TestPauseDuringAStall(t *testing.T) {
	duringAStall(t, 45*time.Second, func(c *clustertest.Cluster, _ *store.Tablet) {
		below := c.SetDesired(catalog.Paused)
		if rows, _ := c.Count("n1", 0); rows != int64(below) {
			c.T.Errorf("got %d rows for the %d records below the cut", rows, below)
		}
		c.SetDesired(catalog.Running)
	})
}

// The backup lacks the waiting records, so the restored connector must read them.
func TestRestoreOfAStalledTablet(t *testing.T) {
	duringAStall(t, 30*time.Second, func(c *clustertest.Cluster, tablet *store.Tablet) {
		c.BackUp(clustertest.Vault)
		if tablet.Brief().Height < 19 {
			c.T.Error("the backup waited for the compaction")
		}
		time.Sleep(30 * time.Second)
		c.ReplaceCluster(3)
		c.Restore(api.RestoreRequest{})
		c.ResumeConnector("app")
	})
}
