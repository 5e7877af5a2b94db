package node_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/store"
	"nyala/store/vfs"
)

// newDiskCluster has 200 rows in sleeping and running tablets. Its node n1 has two disks.
func newDiskCluster(t *testing.T, nodes, replicas int) *clustertest.Cluster {
	c := clustertest.NewOf(t, nodes, replicas, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092),
		kfake.SeedTopics(2, "app"))
	c.SleepAfter, c.Config.Cluster.RepairAfter = 5*time.Second, 30*time.Second
	c.Config.Cluster.Disks = map[string][]string{"n1": {"a/n1", "b/n1"}}
	c.StartAll()
	var times []int64
	for i := range 200 {
		times = append(times, time.Now().Add(time.Hour).AddDate(0, 0, -i%10).UnixMilli()-int64(i))
	}
	c.ProduceAt(times...)
	c.Await("n1", 200)
	c.AwaitThat("old ranges sleep", func() bool { asleep, running := c.Asleep("n1"); return asleep == 8 && running <= 3 })
	return c
}

// tabletsIn counts the tablets of n1 that have a manifest in a directory.
func tabletsIn(c *clustertest.Cluster, dir string) int {
	extents, _ := store.Extents(c.Disks["n1"].Mem, dir+"/tablets")
	return len(extents)
}

func TestFailedDiskTakesOnlyItsTablets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiskCluster(t, 3, 3)
		defer c.StopAll()
		a, b := tabletsIn(c, "a/n1"), tabletsIn(c, "b/n1")
		if a < 4 || b < 4 || tabletsIn(c, "data/n1") > 0 {
			t.Fatalf("got %d and %d tablets on the disks, and %d in the data directory", a, b, tabletsIn(c, "data/n1"))
		}
		for depth := range 4 {
			c.Disks["n1"].Faulty.Add(vfs.Rule{Path: "b/n1" + strings.Repeat("/*", depth), Err: syscall.EIO})
		}
		c.ProduceAt(time.Now().UnixMilli())
		c.AwaitThat("the other disk has all tablets, and the status names only the disk", func() bool {
			reasons := c.Nodes["n2"].Cluster.Status(t.Context()).Reasons
			return tabletsIn(c, "a/n1") == a+b && len(reasons) == 1 && strings.Contains(reasons[0], "node n1: the disk of b/n1 is not used")
		})
		c.Kill("n3", 0) // now n1 is needed for each write
		c.ProduceAt(time.Now().UnixMilli(), time.Now().AddDate(0, 0, -4).UnixMilli(), time.Now().AddDate(0, 0, -5).UnixMilli())
		c.Await("n1", 204)

		c.Kill("n1", 0.5) // the disk returns with its old tablets
		c.Start("n1")
		c.Start("n3")
		c.Await("n1", 204)
		c.AwaitHealthy("n1")
		c.Kill("n1", 1)
		report, err := node.CheckData(c.Files("n1"), "data/n1")
		if err != nil || len(report.Problems) > 0 || report.Tablets != a+b || tabletsIn(c, "b/n1") > 0 {
			t.Errorf("got %+v, %v and %d old copies, want %d intact tablets", report, err, tabletsIn(c, "b/n1"), a+b)
		}
	})
}

func TestReplicasLostWithADiskAreCountedInTheMetric(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiskCluster(t, 3, 3)
		defer c.StopAll()

		// Without any disk, the node cannot repair them.
		for depth := range 4 {
			c.Disks["n1"].Faulty.Add(vfs.Rule{Path: "[ab]/n1" + strings.Repeat("/*", depth), Err: syscall.EIO})
		}
		c.ProduceAt(time.Now().UnixMilli())
		time.Sleep(20 * time.Second)
		counted := 0.0
		for _, id := range c.IDs() {
			counted += c.Metric(id, "nyala_under_replicated_tablets")
		}
		if want := c.Nodes["n2"].Cluster.Status(t.Context()).UnderReplicated; want == 0 || int(counted) != want {
			t.Errorf("got %v under-replicated tablets in the metric, and %d in the status", counted, want)
		}
	})
}

// TestDiskIsNotMounted: with one replica, no other node has the tablets. They wait, and lose
// nothing.
func TestDiskIsNotMounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiskCluster(t, 1, 1)
		defer c.StopAll()
		restart := func(from, to string) {
			c.Kill("n1", 1)
			if err := c.Files("n1").Rename(from, to); err != nil {
				t.Fatal(err)
			}
			c.Start("n1")
			time.Sleep(10 * time.Second)
		}
		restart("b", "away")
		if reasons := fmt.Sprint(c.Nodes["n1"].Cluster.Status(t.Context()).Reasons); !strings.Contains(reasons, "mount it") {
			t.Errorf("got %s", reasons)
		}
		if rows, err := c.Rows("n1"); err == nil {
			t.Errorf("got %d rows without the disk, want an error", len(rows))
		}
		restart("away", "b")
		c.Await("n1", 200)
		c.AwaitHealthy("n1")
	})
}

func TestReturnedNodeUsesItsFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiskCluster(t, 4, 3)
		defer c.StopAll()
		c.Kill("n1", 1)
		c.AwaitPlaced("n2", func(loads map[string]int) bool { return loads["n1"] == 0 })
		c.Start("n1")
		c.AwaitPlaced("n2", func(loads map[string]int) bool { return loads["n1"] >= 8 })
		c.Await("n1", 200)
		if copied, reused := c.Nodes["n1"].Tablets.Refilled(); reused <= copied {
			t.Errorf("got %d bytes from other nodes, and only %d from its own disks", copied, reused)
		}
		c.AwaitHealthy("n1")
	})
}
