package connector

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/store"
	"nyala/store/vfs"
)

// newDiskCluster has 200 rows in sleeping and running tablets. Its node n1 has two disks.
func newDiskCluster(t *testing.T, nodes, replicas int) *cluster {
	c := newClusterOf(t, nodes, replicas, 1, rangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
	c.sleep, c.config.Cluster.RepairAfter = 5*time.Second, 30*time.Second
	c.config.Cluster.Disks = map[string][]string{"n1": {"a/n1", "b/n1"}}
	c.startAll()
	var times []int64
	for i := range 200 {
		times = append(times, time.Now().Add(time.Hour).AddDate(0, 0, -i%10).UnixMilli()-int64(i))
	}
	c.produceAt(times...)
	c.await("n1", 200)
	c.awaitThat("old ranges sleep", func() bool { asleep, running := c.asleep("n1"); return asleep == 8 && running <= 3 })
	return c
}

func (c *cluster) awaitThat(what string, holds func() bool) {
	c.t.Helper()
	for range 600 {
		if holds() {
			return
		}
		time.Sleep(time.Second)
	}
	c.t.Fatalf("it never happens that %s", what)
}

// tabletsIn counts the tablets of n1 that have a manifest in a directory.
func (c *cluster) tabletsIn(dir string) int {
	extents, _ := store.Extents(c.disks["n1"].Mem, dir+"/tablets")
	return len(extents)
}

func TestFailedDiskTakesOnlyItsTablets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiskCluster(t, 3, 3)
		defer c.stopAll()
		a, b := c.tabletsIn("a/n1"), c.tabletsIn("b/n1")
		if a < 4 || b < 4 || c.tabletsIn("data/n1") > 0 {
			t.Fatalf("got %d and %d tablets on the disks, and %d in the data directory", a, b, c.tabletsIn("data/n1"))
		}
		for depth := range 4 {
			c.disks["n1"].faulty.Add(vfs.Rule{Path: "b/n1" + strings.Repeat("/*", depth), Err: syscall.EIO})
		}
		c.produceAt(time.Now().UnixMilli())
		c.awaitThat("the other disk has all tablets, and the status names only the disk", func() bool {
			reasons := c.nodes["n2"].status(t.Context()).Reasons
			return c.tabletsIn("a/n1") == a+b && len(reasons) == 1 && strings.Contains(reasons[0], "node n1: the disk of b/n1 is not used")
		})
		c.kill("n3", 0) // now n1 is needed for each write
		c.produceAt(time.Now().UnixMilli(), time.Now().AddDate(0, 0, -4).UnixMilli(), time.Now().AddDate(0, 0, -5).UnixMilli())
		c.await("n1", 204)

		c.kill("n1", 0.5) // the disk returns with its old tablets
		c.start("n1")
		c.start("n3")
		c.await("n1", 204)
		c.awaitHealthy("n1")
		c.kill("n1", 1)
		report, err := CheckData(c.files("n1"), "data/n1")
		if err != nil || len(report.Problems) > 0 || report.Tablets != a+b || c.tabletsIn("b/n1") > 0 {
			t.Errorf("got %+v, %v and %d old copies, want %d intact tablets", report, err, c.tabletsIn("b/n1"), a+b)
		}
	})
}

// TestDiskIsNotMounted: with one replica, no other node has the tablets. They wait, and lose
// nothing.
func TestDiskIsNotMounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiskCluster(t, 1, 1)
		defer c.stopAll()
		restart := func(from, to string) {
			c.kill("n1", 1)
			if err := c.files("n1").Rename(from, to); err != nil {
				t.Fatal(err)
			}
			c.start("n1")
			time.Sleep(10 * time.Second)
		}
		restart("b", "away")
		if reasons := fmt.Sprint(c.nodes["n1"].status(t.Context()).Reasons); !strings.Contains(reasons, "mount it") {
			t.Errorf("got %s", reasons)
		}
		if rows, err := c.rows("n1"); err == nil {
			t.Errorf("got %d rows without the disk, want an error", len(rows))
		}
		restart("away", "b")
		c.await("n1", 200)
		c.awaitHealthy("n1")
	})
}

func TestReturnedNodeUsesItsFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDiskCluster(t, 4, 3)
		defer c.stopAll()
		c.kill("n1", 1)
		c.awaitPlaced("n2", func(loads map[string]int) bool { return loads["n1"] == 0 })
		c.start("n1")
		c.awaitPlaced("n2", func(loads map[string]int) bool { return loads["n1"] >= 8 })
		c.await("n1", 200)
		if copied, reused := c.nodes["n1"].tablets.Refilled(); reused <= copied {
			t.Errorf("got %d bytes from other nodes, and only %d from its own disks", copied, reused)
		}
		c.awaitHealthy("n1")
	})
}
