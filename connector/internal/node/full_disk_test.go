package node_test

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/cluster/diskspace"
	"nyala/connector/internal/clustertest"
)

// TestLogDiskFull fills a node's disk during ingestion, when its log needs new files. The node
// waits, and can restart in that state. Once there is free space, all rows arrive exactly once.
func TestLogDiskFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.Segment = 64 << 10
		c.StartAll()
		c.Produce(0, 1000)
		c.Await("n1", 1000)
		c.FillDisk("n1", 10<<10)
		c.Produce(1000, 20_000)
		for range 2 {
			time.Sleep(10 * time.Minute)
			select {
			case <-c.Nodes["n1"].Done():
				t.Fatalf("the node ended: %v", c.Nodes["n1"].Raft.Err())
			default:
			}
			c.Kill("n1", 0.5)
			c.Start("n1")
		}
		c.Disks["n1"].SetTotal(0)
		c.Await("n1", 20_000)
		c.AwaitHealthy("n1")
		c.StopAll()
	})
}

// TestDiskFills fills a node's disk beyond its limit during ingestion. Reading from Kafka pauses,
// the status says why, and existing rows stay readable, also after a restart. Once there is free
// space, all rows arrive exactly once.
func TestDiskFills(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.Config.Node.MemoryBytes = 64 << 20 // fills with records before all are fetched
		c.StartAll()
		c.Produce(0, 1000)
		c.Await("n1", 1000)
		c.Disks["n1"].SetTotal(1 << 40)
		time.Sleep(2 * diskspace.Interval)
		c.AwaitHealthy("n1")
		c.FillDisk("n1", 3<<20)
		time.Sleep(2 * diskspace.Interval)
		c.Produce(1000, 20_000)
		time.Sleep(time.Minute)
		c.Produce(20_000, 30_000) // which no fetch reports
		for _, restart := range []bool{true, false} {
			time.Sleep(10 * time.Minute)
			if got, err := c.Rows("n1"); err != nil || len(got) != 1000 {
				t.Fatalf("got %d rows, %v, want the 1000 from before", len(got), err)
			}
			s := c.Nodes["n1"].Cluster.Status(context.Background())
			if s.Healthy ||
				!regexp.MustCompile(
					"^node n1: the disk of data/n1/tablets is 9. % full, with . MiB free: free up space").MatchString(s.Reasons[0]) {
				t.Errorf("got healthy %v, for %q", s.Healthy, s.Reasons)
			}
			if k := s.Connectors[0]; k.State != api.ConnectorRunning || !strings.HasPrefix(k.Reason, api.PausedDisk) {
				t.Errorf("connector is %s for %q", k.State, k.Reason)
			} else if k.LagRecords != 29_000 {
				t.Errorf("got a lag of %d records, want 29000", k.LagRecords)
			}
			if restart {
				c.Kill("n1", 0.5)
				c.Start("n1")
			}
		}
		c.Disks["n1"].SetTotal(1 << 40)
		c.Await("n1", 30_000)
		c.AwaitHealthy("n1")
		c.StopAll()
	})
}
