package node_test

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/store/vfs"
)

// awaitReads waits until a node reads a partition.
func awaitReads(c *clustertest.Cluster, id string) {
	c.T.Helper()
	for range 60 {
		for _, k := range c.Nodes[id].Cluster.Status(c.T.Context()).Connectors {
			if slices.ContainsFunc(k.Partitions, func(p api.Partition) bool { return p.Node == id }) {
				return
			}
		}
		time.Sleep(time.Second)
	}
	c.T.Fatalf("%s reads no partition", id)
}

// newReadingCluster has 100 rows, and each of its nodes reads a partition.
func newReadingCluster(t *testing.T, nodes int) *clustertest.Cluster {
	c := clustertest.New(t, nodes, 3, 1)
	c.Config.Cluster.RepairAfter = 30 * time.Second
	c.StartAll()
	c.Produce(0, 100)
	c.Await("n1", 100)
	c.AwaitFormat("n1")
	for id := range c.Nodes {
		awaitReads(c, id)
	}
	return c
}

// TestIsolatedNodeReleasesPartitions: a node reaches Kafka, but no other node. The others read its
// partitions until it is back.
func TestIsolatedNodeReleasesPartitions(t *testing.T) {
	for _, id := range []string{"n3", "n4"} { // one votes on the catalog, the other follows it
		t.Run(id, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newReadingCluster(t, 4)
				defer c.StopAll()
				c.Isolate(id, true)
				c.Produce(100, 200)
				c.Await("n1", 200)
				if reasons := strings.Join(c.Nodes[id].Cluster.Status(t.Context()).Reasons, "; "); !strings.Contains(reasons,
					"is cut off from n1, n2") {
					t.Errorf("got the reasons %s", reasons)
				}
				c.Isolate(id, false)
				awaitReads(c, id)
				c.Produce(200, 300)
				c.Await(id, 300)
				c.AwaitHealthy(id)
			})
		})
	}
}

// TestLastNodeKeepsPartitions: when the others are dead, a node keeps reporting the lag.
func TestLastNodeKeepsPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReadingCluster(t, 3)
		defer c.StopAll()
		c.Kill("n2", 1)
		c.Kill("n3", 1)
		c.Produce(100, 200)
		time.Sleep(time.Minute)
		awaitReads(c, "n1")
	})
}

// TestNodeRemovedWhileAway: a node that was presumed dead and removed exits when it returns.
func TestNodeRemovedWhileAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReadingCluster(t, 4)
		defer c.StopAll()
		c.Isolate("n4", true)
		c.AwaitEmpty("n4")
		if _, err := c.NodeRequest(http.MethodDelete, "n4"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		c.Isolate("n4", false)
		select {
		case <-c.Nodes["n4"].Done():
			if err := c.Nodes["n4"].Err(); !errors.Is(err, node.ErrRemoved) {
				t.Errorf("n4 ends for %v, want %v", err, node.ErrRemoved)
			}
		case <-time.After(time.Minute):
			t.Error("n4 was removed, and is still running")
		}
		c.Produce(100, 200)
		c.Await("n1", 200)
	})
}

// TestRemovedNodeStopsSoon: it can no longer write checkpoints, and its partitions do not wait for
// one.
func TestRemovedNodeStopsSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReadingCluster(t, 4)
		defer c.StopAll()
		if _, err := c.NodeRequest(http.MethodPost, "n2/drain"); err != nil {
			t.Fatal(err)
		}
		c.AwaitEmpty("n2")
		if _, err := c.NodeRequest(http.MethodDelete, "n2"); err != nil {
			t.Fatal(err)
		}
		c.Produce(100, 200)
		time.Sleep(50 * time.Millisecond)
		began := time.Now()
		c.Stop("n2")
		c.Await("n1", 200)
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("rows waited for %s", took)
		}
	})
}

// TestRollingRestartDelaysNoRow: no row is delayed by two seconds. In the bubble only waits take
// time: for Kafka's rebalances, and for leadership transfers.
func TestRollingRestartDelaysNoRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReadingCluster(t, 3)
		defer c.StopAll()
		rows, latest := 100, time.Duration(0)
		ingest := func(reader string, length time.Duration) {
			for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
				c.Produce(rows, rows+4)
				rows += 4
				began := time.Now()
				c.Await(reader, rows)
				latest = max(latest, time.Since(began))
			}
		}
		ids := []string{"n1", "n2", "n3"}
		for i, id := range ids {
			c.Stop(id)
			ingest(ids[(i+1)%3], 3*time.Second)
			c.Start(id)
			ingest(ids[(i+1)%3], 5*time.Second)
		}
		t.Logf("the latest row came after %s", latest)
		if latest >= 2*time.Second {
			t.Fail()
		}
	})
}

// TestHealthyMeansCaughtUp: an operator stops the next node as soon as the status is healthy. The
// restarted node must then accept entries, although it had to copy files first.
func TestHealthyMeansCaughtUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.Flush = node.FlushOptions{Age: time.Second}
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 100)
		c.Await("n1", 100)
		time.Sleep(5 * time.Minute) // n3 has nothing left to apply at its start
		c.Stop("n3")
		c.Produce(100, 200)
		time.Sleep(10 * time.Second) // the others flush, and truncate their logs
		c.Disks["n3"].Add(vfs.Rule{Op: vfs.OpCreate, Path: "*.parquet*", Delay: 20 * time.Second})
		c.Start("n3")
		c.AwaitHealthy("n1")
		c.Disks["n3"].Heal()
		began := time.Now()
		c.Stop("n2")
		c.Produce(200, 300)
		c.Await("n1", 300)
		if time.Since(began) >= 2*time.Second {
			t.Errorf("rows came after %s", time.Since(began))
		}
	})
}

// TestSilentMachineDelaysNoRow: connections to a powered-off machine hang instead of failing. Nodes
// that write or read a remote tablet must not wait for it each time.
func TestSilentMachineDelaysNoRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 5, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		view := c.Nodes["n1"].Catalog.Snapshot()
		table, _ := view.Table("events")
		tablet, _ := view.Tablet(table.Partitions[0].Tablets[0])
		c.Isolate(tablet.Replicas[0].Node, true)
		c.Kill(tablet.Replicas[0].Node, 1)
		time.Sleep(20 * time.Second)
		rows := 0
		for round := range 3 { // they detect it in the first round
			for id := range c.Nodes {
				c.Produce(rows, rows+20)
				rows += 20
				began := time.Now()
				c.Await(id, rows)
				if round > 0 && time.Since(began) > time.Second {
					t.Errorf("rows came to %s after %s", id, time.Since(began))
				}
				time.Sleep(time.Second)
			}
		}
	})
}
