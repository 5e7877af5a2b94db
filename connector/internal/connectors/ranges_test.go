package connectors_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// TestOutOfBoundsTimesCreateNoRanges has producers that use other time units than the connector
// expects, and one whose rows are late. The wrong units create neither ranges nor rows, and block
// nothing.
func TestOutOfBoundsTimesCreateNoRanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
		c.StartAll()
		now := time.Now()
		var times []int64
		for i := range 100 {
			times = append(times, now.UnixMilli(), now.Unix()+int64(i)*86400, now.UnixMicro()+int64(i)*86400e6,
				now.AddDate(0, 0, -i%20).UnixMilli())
		}
		c.ProduceAt(times...)
		c.Await("n1", 200)
		status := c.Nodes["n1"].Cluster.Status(context.Background())
		for range 600 {
			if clustertest.Calm(&status) {
				break
			}
			time.Sleep(100 * time.Millisecond)
			status = c.Nodes["n1"].Cluster.Status(context.Background())
		}
		if !clustertest.Calm(&status) {
			t.Errorf("got reasons other than rejected records: %q", status.Reasons)
		}
		if tablets := len(status.Tablets); tablets > 30 {
			t.Errorf("%d tablets, want one for each day with rows, and few others", tablets)
		}
		c.StopAll()
	})
}

// TestBackfillWaitsForNoSleep has one chunk with more days than are created at once.
func TestBackfillWaitsForNoSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		produceBackfill(c)
		c.StartAll()
		defer c.StopAll()
		wantRowsWithoutSleep(c, backfillDays)
	})
}

// TestBackfillOutlastsAnElection has the first attempt to create the ranges time out.
func TestBackfillOutlastsAnElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 1, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.StartAll()
		defer c.StopAll()
		c.ProduceAt(time.Now().UnixMilli() - 1)
		c.Await("n1", 1)
		reader := reader(c)
		c.Isolate(reader, true)
		produceBackfill(c)
		time.Sleep(4 * time.Second)
		c.Isolate(reader, false)
		wantRowsWithoutSleep(c, 1+backfillDays)
	})
}

const backfillDays = 80

func produceBackfill(c *clustertest.Cluster) {
	var times []int64
	for d := range backfillDays {
		times = append(times, time.Now().AddDate(0, 0, -d).UnixMilli())
	}
	c.ProduceAt(times...)
}

func wantRowsWithoutSleep(c *clustertest.Cluster, rows int) {
	c.T.Helper()
	c.Await("n1", rows)
	for _, tablet := range c.Nodes["n1"].Catalog.Snapshot().Tablets {
		if tablet.Wakes > 0 {
			c.T.Fatalf("tablet %d slept before it got its row", tablet.ID)
		}
	}
}

// TestRangeWaits stops two of three nodes, so that no range can be created. The status says what
// the partition is waiting for.
func TestRangeWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 1, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.StartAll()
		c.ProduceAt(time.Now().UnixMilli())
		c.Await("n1", 1)
		reader := reader(c)
		for _, node := range c.Config.Cluster.Nodes {
			if node.ID != reader {
				c.Kill(node.ID, 1)
			}
		}
		c.ProduceAt(time.Now().AddDate(0, 0, -5).UnixMilli())
		const want = "connector app: partition 0 of app waits for a range of table events: the catalog cannot be changed"
		c.AwaitThat(want, func() bool { return c.IsReported(reader, want) })
		for _, node := range c.Config.Cluster.Nodes {
			if node.ID != reader {
				c.Start(node.ID)
			}
		}
		c.Await(reader, 2)
		c.StopAll()
	})
}

// TestVerifyWhileRangeIsCreated: the catalog has a new range, and no node has created its replicas
// yet.
func TestVerifyWhileRangeIsCreated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 3, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.StartAll()
		defer c.StopAll()
		c.ProduceAt(time.Now().UnixMilli())
		c.Await("n1", 1)
		for _, d := range c.Disks {
			d.Add(vfs.Rule{Op: vfs.OpMkdirAll, Delay: time.Second})
		}
		n := c.Nodes["n1"]
		made, err := n.System.Propose(t.Context(), catalog.EnsureRange{Table: "events", Value: time.Now().AddDate(0, 0, -5).UnixMicro()})
		if err == nil {
			_, err = n.Catalog.Await(t.Context(), made.Generation)
		}
		if err != nil {
			t.Fatal(err)
		}
		if v, err := c.Verify("n1", "events"); err != nil || !v.Result.Exact {
			t.Fatalf("got %s, %v, want an exact table", clustertest.JSON(v), err)
		}
	})
}
