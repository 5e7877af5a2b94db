package connector

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/store/vfs"
)

// awaitReads waits until a node reads a partition.
func (c *cluster) awaitReads(id string) {
	c.t.Helper()
	for range 60 {
		for _, k := range c.nodes[id].status(c.t.Context()).Connectors {
			if slices.ContainsFunc(k.Partitions, func(p api.Partition) bool { return p.Node == id }) {
				return
			}
		}
		time.Sleep(time.Second)
	}
	c.t.Fatalf("%s reads no partition", id)
}

// newReadingCluster has 100 rows, and each of its nodes reads a partition.
func newReadingCluster(t *testing.T, nodes int) *cluster {
	c := newCluster(t, nodes, 3, 1)
	c.config.Cluster.RepairAfter = 30 * time.Second
	c.startAll()
	c.produce(0, 100)
	c.await("n1", 100)
	c.awaitFormat("n1")
	for id := range c.nodes {
		c.awaitReads(id)
	}
	return c
}

// TestCutOffNodeGivesUpPartitions: a node reaches Kafka, but no other node. The others read its
// partitions until it is back.
func TestCutOffNodeGivesUpPartitions(t *testing.T) {
	for _, id := range []string{"n3", "n4"} { // one votes on the catalog, the other follows it
		t.Run(id, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newReadingCluster(t, 4)
				defer c.stopAll()
				c.isolate(id, true)
				c.produce(100, 200)
				c.await("n1", 200)
				if said := strings.Join(c.nodes[id].status(t.Context()).Reasons, "; "); !strings.Contains(said, "is cut off from n1, n2") {
					t.Errorf("got the reasons %s", said)
				}
				c.isolate(id, false)
				c.awaitReads(id)
				c.produce(200, 300)
				c.await(id, 300)
				c.awaitHealthy(id)
			})
		})
	}
}

// TestLastNodeKeepsPartitions: when the others are dead, a node keeps reporting the lag.
func TestLastNodeKeepsPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReadingCluster(t, 3)
		defer c.stopAll()
		c.kill("n2", 1)
		c.kill("n3", 1)
		c.produce(100, 200)
		time.Sleep(time.Minute)
		c.awaitReads("n1")
	})
}

// TestNodeRemovedWhileAway: a node that was presumed dead and removed exits when it returns.
func TestNodeRemovedWhileAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReadingCluster(t, 4)
		defer c.stopAll()
		c.isolate("n4", true)
		c.awaitEmpty("n4")
		if _, err := c.askNode(http.MethodDelete, "n4"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		c.isolate("n4", false)
		select {
		case <-c.nodes["n4"].Done():
			if err := c.nodes["n4"].Err(); !errors.Is(err, ErrRemoved) {
				t.Errorf("n4 ends for %v, want %v", err, ErrRemoved)
			}
		case <-time.After(time.Minute):
			t.Error("n4 was removed, and is still running")
		}
		c.produce(100, 200)
		c.await("n1", 200)
	})
}

// TestRemovedNodeStopsSoon: it can no longer write checkpoints, and its partitions do not wait for
// one.
func TestRemovedNodeStopsSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReadingCluster(t, 4)
		defer c.stopAll()
		if _, err := c.askNode(http.MethodPost, "n2/drain"); err != nil {
			t.Fatal(err)
		}
		c.awaitEmpty("n2")
		if _, err := c.askNode(http.MethodDelete, "n2"); err != nil {
			t.Fatal(err)
		}
		c.produce(100, 200)
		time.Sleep(50 * time.Millisecond)
		began := time.Now()
		c.stop("n2")
		c.await("n1", 200)
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("rows waited for %s", took)
		}
	})
}

// stop stops a node as SIGTERM does.
func (c *cluster) stop(id string) {
	if err := c.nodes[id].Stop(c.t.Context()); err != nil {
		c.t.Errorf("stop %s: %v", id, err)
	}
	delete(c.nodes, id)
	c.net.Host(id + ":7401").Crash()
	c.net.Host(id + ":7481").Crash()
}

// TestRollingRestartDelaysNoRow: no row is delayed by two seconds. In the bubble only waits take
// time: for Kafka's rebalances, and for leadership transfers.
func TestRollingRestartDelaysNoRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReadingCluster(t, 3)
		defer c.stopAll()
		rows, latest := 100, time.Duration(0)
		ingest := func(reader string, length time.Duration) {
			for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
				c.produce(rows, rows+4)
				rows += 4
				began := time.Now()
				c.await(reader, rows)
				latest = max(latest, time.Since(began))
			}
		}
		ids := []string{"n1", "n2", "n3"}
		for i, id := range ids {
			c.stop(id)
			ingest(ids[(i+1)%3], 3*time.Second)
			c.start(id)
			ingest(ids[(i+1)%3], 5*time.Second)
		}
		if t.Logf("the latest row came after %s", latest); latest >= 2*time.Second {
			t.Fail()
		}
	})
}

// TestHealthyMeansCaughtUp: an operator stops the next node as soon as the status is healthy. The
// restarted node must then accept entries, although it had to copy files first.
func TestHealthyMeansCaughtUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 3, 1)
		c.flush = FlushOptions{Age: time.Second}
		c.startAll()
		defer c.stopAll()
		c.produce(0, 100)
		c.await("n1", 100)
		time.Sleep(5 * time.Minute) // n3 has nothing left to apply at its start
		c.stop("n3")
		c.produce(100, 200)
		time.Sleep(10 * time.Second) // the others flush, and truncate their logs
		c.disks["n3"].add(vfs.Rule{Op: vfs.OpCreate, Path: "*.parquet*", Delay: 20 * time.Second})
		c.start("n3")
		c.awaitHealthy("n1")
		c.disks["n3"].heal()
		began := time.Now()
		c.stop("n2")
		c.produce(200, 300)
		if c.await("n1", 300); time.Since(began) >= 2*time.Second {
			t.Errorf("rows came after %s", time.Since(began))
		}
	})
}

// TestSilentMachineDelaysNoRow: connections to a powered-off machine hang instead of failing. Nodes
// that write or read a remote tablet must not wait for it each time.
func TestSilentMachineDelaysNoRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 5, 3, 1)
		c.startAll()
		defer c.stopAll()
		c.awaitHealthy("n1")
		view := c.nodes["n1"].catalog.Snapshot()
		table, _ := view.Table("events")
		tablet, _ := view.Tablet(table.Partitions[0].Tablets[0])
		c.isolate(tablet.Replicas[0].Node, true)
		c.kill(tablet.Replicas[0].Node, 1)
		time.Sleep(20 * time.Second)
		rows := 0
		for round := range 3 { // they detect it in the first round
			for id := range c.nodes {
				c.produce(rows, rows+20)
				rows += 20
				began := time.Now()
				if c.await(id, rows); round > 0 && time.Since(began) > time.Second {
					t.Errorf("rows came to %s after %s", id, time.Since(began))
				}
				time.Sleep(time.Second)
			}
		}
	})
}
