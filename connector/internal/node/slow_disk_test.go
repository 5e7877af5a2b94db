package node_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// leads counts the groups that a node leads.
func leads(c *clustertest.Cluster, id string) (n int) {
	node := c.Nodes[id]
	for _, t := range node.Catalog.Snapshot().Tablets {
		if g := node.Replicas.Group(t.ID); g != nil && g.IsLeader() {
			n++
		}
	}
	return n
}

// TestLeaderDiskHangs hangs the disk of a node that leads and reads Kafka, under writes. Rows of
// all partitions still become readable within 3 seconds, long before the log's timeout stops the
// node. When the disk recovers, the node leads again. The hang starts as soon as the node leads
// anything, while leaderships are still moving to their preferred nodes.
func TestLeaderDiskHangs(t *testing.T) {
	for _, id := range []string{"n1", "n2", "n3"} { // n1 leads the system group
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.New(t, 3, 3, 1)
			c.StartAll()
			c.Produce(0, 500)
			c.Await("n1", 500)
			c.AwaitHealthy("n1")
			other := map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[id]
			for range 600 {
				if leads(c, id) > 0 {
					break
				}
				time.Sleep(100 * time.Millisecond)
			}
			if leads(c, id) == 0 {
				t.Fatalf("%s leads nothing", id)
			}
			c.Disks[id].Hang = make(chan struct{})
			c.Disks[id].Add(vfs.Rule{Op: vfs.OpSync, Hang: c.Disks[id].Hang})
			begin := time.Now()
			c.Produce(500, 600)
			c.Await(other, 600)
			took := time.Since(begin)
			t.Logf("%s: rows of all partitions after %v", id, took)
			if took > 3*time.Second {
				t.Errorf("%s: rows are readable after %v, want less than 3s", id, took)
			}
			time.Sleep(2 * time.Second)
			if n := leads(c, id); n > 0 {
				t.Errorf("%s leads %d groups with a hung disk", id, n)
			}
			c.Disks[id].Heal()
			c.Produce(600, 700)
			c.Await(id, 700)
			for range 600 {
				if leads(c, id) > 0 {
					break
				}
				time.Sleep(100 * time.Millisecond)
			}
			if leads(c, id) == 0 {
				t.Errorf("%s does not lead again", id)
			}
			c.AwaitHealthy(other)
			c.StopAll()
		})
	}
}

// TestSlowDisk has a disk on which every sync takes 2 s. Its node leads only briefly, and writes do
// not wait for it.
func TestSlowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		c.Produce(0, 300)
		c.Await("n1", 300)
		c.AwaitHealthy("n1")
		c.Disks["n2"].Add(vfs.Rule{Op: vfs.OpSync, Delay: 2 * time.Second})
		total, led, late := 300, 0, 0
		for range 20 {
			c.Produce(total, total+20)
			total += 20
			begin := time.Now()
			c.Await("n1", total)
			took := time.Since(begin)
			if took > 4*time.Second {
				late++
			}
			time.Sleep(2 * time.Second)
			if leads(c, "n2") > 0 {
				led++
			}
		}
		if led > 4 || late > 2 {
			t.Errorf("of 20 rounds the slow node led in %d, and rows were late in %d", led, late)
		}
		c.Disks["n2"].Heal()
		c.Await("n2", total)
		time.Sleep(30 * time.Second)
		if leads(c, "n2") == 0 {
			t.Error("n2 does not lead again")
		}
		c.AwaitHealthy("n1")
		c.StopAll()
	})
}

// TestAllDisksStall hangs all nodes' disks for a while, as when shared storage has a hiccup. Rows
// are readable again soon after. The former leaders have longer logs and count as slow, but the
// others could not win an election.
func TestAllDisksStall(t *testing.T) {
	if testing.Short() {
		t.Skip("plays six seeds of each stall")
	}
	t.Parallel()
	for seed := range uint64(6) {
		for _, still := range []map[string]time.Duration{
			{"n1": 2100 * time.Millisecond, "n2": 2100 * time.Millisecond, "n3": 2100 * time.Millisecond},
			{"n1": 2500 * time.Millisecond, "n2": 2500 * time.Millisecond, "n3": 2500 * time.Millisecond},
			{"n1": 1960 * time.Millisecond, "n2": 1100 * time.Millisecond, "n3": 1200 * time.Millisecond},
		} {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.New(t, 3, 3, seed+1)
				c.StartAll()
				c.Produce(0, 500)
				c.Await("n1", 500)
				c.AwaitHealthy("n1")
				time.Sleep(20 * time.Second)
				for id, d := range still {
					c.Disks[id].Hang = make(chan struct{})
					c.Disks[id].Add(vfs.Rule{Op: vfs.OpSync, Hang: c.Disks[id].Hang})
					time.AfterFunc(d, c.Disks[id].Heal)
				}
				for total := 520; total <= 1100; total += 20 {
					begin := time.Now()
					c.Produce(total-20, total)
					c.Await("n1", total)
					if took := time.Since(begin); took > 5*time.Second {
						t.Errorf("seed %d, disks stood still for %v: rows are readable after %v, want less than 5s", seed+1, still, took)
					}
					time.Sleep(200 * time.Millisecond)
				}
				c.AwaitHealthy("n1")
				c.StopAll()
			})
		}
	}
}

// TestAllDisksSlow: when all disks are slow, no node accepts another's leaderships, and everything
// resumes when they are fast again.
func TestAllDisksSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		c.Produce(0, 100)
		c.Await("n1", 100)
		ids := []string{"n1", "n2", "n3"}
		for _, id := range ids {
			c.Disks[id].Add(vfs.Rule{Op: vfs.OpSync, Delay: 1500 * time.Millisecond})
		}
		c.Produce(100, 150)
		time.Sleep(time.Minute)
		moved := int64(0)
		for _, id := range ids {
			moved += c.Nodes[id].Raft.Stats().Transfers
			c.Disks[id].Heal()
		}
		if moved > 3 {
			t.Errorf("leaderships were given away %d times", moved)
		}
		c.Await("n1", 150)
		c.AwaitHealthy("n1")
		c.StopAll()
	})
}

// TestStarvedCPUsAreNotSlowDisks: on nodes that all wait for a CPU, one after another has a slow
// write. None gives its leaderships to the others, and the status names the CPU. Once the waits have
// ended, a slow write is the disk's again.
func TestStarvedCPUsAreNotSlowDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, total := clustertest.New(t, 3, 3, 1), 0
		var wait atomic.Int64
		c.Yield = func() { time.Sleep(time.Duration(wait.Load())) }
		c.StartAll()
		c.AwaitHealthy("n1")
		time.Sleep(20 * time.Second) // until the leaders are balanced
		slowWrite := func(id, cause string) (transfers int64) {
			t.Helper()
			before := c.Nodes[id].Raft.Stats().Transfers
			c.Disks[id].Add(vfs.Rule{Op: vfs.OpSync, Delay: 1500 * time.Millisecond})
			c.Produce(total, total+50)
			total += 50
			time.Sleep(2 * time.Second)
			c.Disks[id].Heal()
			c.Await("n1", total)
			c.AwaitStatusText(false, "node "+id+": "+cause)
			transfers = c.Nodes[id].Raft.Stats().Transfers - before
			c.AwaitHealthy("n1")
			return transfers
		}
		wait.Store(int64(300 * time.Millisecond))
		time.Sleep(3 * time.Second)
		for _, id := range []string{"n1", "n2", "n3"} {
			if n := slowWrite(id, "it is short of CPU"); n > 0 {
				t.Errorf("%s gave %d leaderships to starved nodes", id, n)
			}
		}
		wait.Store(0)
		time.Sleep(35 * time.Second)
		if slowWrite("n2", "the disk of its log is slow") == 0 {
			t.Error("n2 kept its leaderships, although the other nodes are no longer starved")
		}
		c.StopAll()
	})
}

// TestAllDisksSlowFromTheStart cuts the power of all nodes, and restarts them on disks where every
// sync takes longer than the initial election timeout. They still elect leaders and ingest rows.
func TestAllDisksSlowFromTheStart(t *testing.T) {
	for _, delay := range []time.Duration{500 * time.Millisecond, 900 * time.Millisecond, 1500 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.New(t, 3, 3, 1)
			c.StartAll()
			c.Produce(0, 100)
			c.Await("n1", 100)
			c.AwaitHealthy("n1")
			ids := []string{"n1", "n2", "n3"}
			for _, id := range ids {
				c.Kill(id, 0.5)
				c.Disks[id].Add(vfs.Rule{Op: vfs.OpSync, Delay: delay})
			}
			c.StartAll()
			c.Produce(100, 150)
			begin := time.Now()
			for checkpoints := int64(0); checkpoints < 150; time.Sleep(time.Second) {
				checkpoints = 0
				for _, o := range c.Nodes["n1"].Cluster.Offsets(t.Context()) {
					checkpoints += o.Checkpoint
				}
				if time.Since(begin) > 3*time.Minute {
					t.Fatalf("%v a sync: %d records of 150 are decided after 3 minutes", delay, checkpoints)
				}
			}
			for _, id := range ids {
				c.Disks[id].Heal()
			}
			c.Await("n1", 150)
			c.AwaitHealthy("n1")
			c.StopAll()
		})
	}
}
