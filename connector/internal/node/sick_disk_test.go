package node_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/internal/codes"
	"nyala/store/vfs"
)

// startReading returns a healthy cluster with 100 rows, in which each node reads a partition.
func startReading(t *testing.T, nodes int) *clustertest.Cluster {
	c := clustertest.New(t, nodes, 3, 1)
	c.Heartbeat = time.Second
	c.StartAll()
	c.Produce(0, 100)
	c.Await("n1", 100)
	c.AwaitHealthy("n1")
	c.AwaitThat("each node reads", func() bool { return !slices.ContainsFunc(c.IDs(), func(id string) bool { return !reads(c, id) }) })
	return c
}

func reads(c *clustertest.Cluster, id string) bool {
	return len(c.Nodes[id].Connectors.Statuses()["app"].Partitions) > 0
}

func diskState(c *clustertest.Cluster, id string) catalog.DiskState {
	n, _ := c.Nodes["n1"].Catalog.Snapshot().Node(id)
	return n.Disk
}

func awaitNoWork(c *clustertest.Cluster, id string, state catalog.DiskState) {
	c.T.Helper()
	c.AwaitThat(id+" has no work", func() bool { return !reads(c, id) && leads(c, id) == 0 && diskState(c, id) == state })
}

// wantProblem requires that the cluster's only problem has a cause, and that a node leaves its work for it.
func wantProblem(c *clustertest.Cluster, id, cause, code string) {
	c.T.Helper()
	s := c.Nodes["n1"].Cluster.Status(context.Background())
	node := s.Nodes[slices.Index(c.IDs(), id)]
	faults := slices.DeleteFunc(s.Problems, func(p api.Problem) bool { return p.Severity == api.SeverityOK })
	if s.Healthy || len(faults) != 1 || faults[0].Cause != cause || node.Withdrawn == nil || node.Withdrawn.Code != code {
		c.T.Errorf("got the problems %s, and %s", clustertest.JSON(faults), clustertest.JSON(node))
	}
	if !c.Nodes[id].Ready() || node.DiskState == "" {
		c.T.Errorf("got %s, which is not ready because %q", clustertest.JSON(node), c.Nodes[id].Local.NotReady())
	}
}

// TestFullNodeLeavesItsWork fills one disk of three, and then a second one. The first only moves work. The second
// pauses the table, although a node with space reads all partitions.
func TestFullNodeLeavesItsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startReading(t, 3)
		c.Occupy("n3", 92)
		awaitNoWork(c, "n3", catalog.DiskFull)
		c.Produce(100, 200)
		c.Await("n1", 200)
		c.AwaitDecided("n1", 200)
		wantProblem(c, "n3", "disk_full", codes.FullDisk)
		res := c.Serve(t.Context(), "n3", http.MethodPost, "/api/v1/tables/events/rows?op=delete", `{"tenant":9,"id":-1}`)
		if res.Code != http.StatusOK {
			t.Errorf("a write through the full node gets %d %s", res.Code, res.Body)
		}

		c.Occupy("n2", 92)
		c.AwaitStatusText(false, "table events takes no new rows")
		c.Produce(200, 300)
		time.Sleep(20 * time.Second)
		if rows, err := c.Rows("n1"); err != nil || len(rows) != 200 {
			t.Errorf("got %d rows, %v, want the 200 from before", len(rows), err)
		}
		k := c.Nodes["n1"].Cluster.Status(t.Context()).Connectors[0]
		if !strings.HasPrefix(k.Reason, api.PausedDisk) || k.LagRecords != 100 {
			t.Errorf("got %s", clustertest.JSON(k))
		}
		for _, query := range []string{"", "?source=s&sequence=1"} {
			res := c.Serve(t.Context(), "n1", http.MethodPost, "/api/v1/tables/events/rows"+query, clustertest.DirectRow(1, "a"))
			if res.Code != http.StatusServiceUnavailable || !strings.Contains(res.Body.String(), "full disk (n2, n3)") {
				t.Errorf("a write with %q gets %d %s", query, res.Code, res.Body)
			}
		}

		// Between the two limits, a disk stays full.
		c.Occupy("n2", 87)
		c.Occupy("n3", 50)
		c.Await("n1", 300)
		if got := diskState(c, "n2"); got != catalog.DiskFull {
			t.Errorf("at 87 %%, the disk is %q", got)
		}
		c.Occupy("n2", 50)
		c.AwaitThat("both work again", func() bool { return reads(c, "n2") && reads(c, "n3") && leads(c, "n3") > 0 })
		c.AwaitHealthy("n1")
		c.StopAll()
	})
}

// TestPauseLeavesNoRowBeyondTheCheckpoints fills two disks under load. No node reads the records of the withdrawn
// ones again, so their rows would keep a range from being dropped.
func TestPauseLeavesNoRowBeyondTheCheckpoints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startReading(t, 3)
		for _, disk := range c.Disks {
			disk.Add(vfs.Rule{Op: vfs.OpSync, Delay: 80 * time.Millisecond}) // so that rows are always in flight
		}
		var filling sync.WaitGroup
		filling.Go(func() { c.Occupy("n2", 92) })
		filling.Go(func() { c.Occupy("n3", 92) })
		for total := 100; total < 500; total += 8 {
			c.Produce(total, total+8)
			time.Sleep(100 * time.Millisecond)
		}
		filling.Wait()
		time.Sleep(15 * time.Second)

		rows, err := c.Rows("n1")
		c.Must(err)
		var checkpoints int64
		for _, o := range c.Nodes["n1"].Cluster.Offsets(t.Context()) {
			checkpoints += o.Checkpoint
		}
		if len(rows) == 500 || int64(len(rows)) != checkpoints {
			t.Errorf("of 500 records, %d are rows, and %d are below the checkpoints", len(rows), checkpoints)
		}
		c.StopAll()
	})
}

// TestDrainedNodeLeavesItsPartitions: it takes them back while no other node can read them.
func TestDrainedNodeLeavesItsPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startReading(t, 3)
		c.Must(c.CallNode("n1", http.MethodPost, "/api/v1/nodes/n3/drain", nil, nil))
		c.AwaitThat("n3 reads nothing", func() bool { return !reads(c, "n3") })
		c.Produce(100, 200)
		c.Await("n1", 200)

		// Only n3 still has a connection to Kafka.
		c.Wires["n1"].Set(true)
		c.Wires["n2"].Set(true)
		c.Produce(200, 300)
		c.Await("n1", 300)
		c.Wires["n1"].Set(false)
		c.Wires["n2"].Set(false)
		c.StopAll()
	})
}

// TestSlowerDiskLeavesItsWork has syncs of 0.3 s. The cluster is idle while the disk recovers.
func TestSlowerDiskLeavesItsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startReading(t, 3)
		c.Disks["n3"].Add(vfs.Rule{Op: vfs.OpSync, Delay: 300 * time.Millisecond})
		total := feed(c, 100, 5*time.Second)
		awaitNoWork(c, "n3", catalog.DiskSlow)
		total = feed(c, total, 10*time.Second)
		c.Await("n1", total)
		wantProblem(c, "n3", "disk_slow", codes.SlowDisk)

		c.Disks["n3"].Heal()
		c.AwaitThat("n3 works again", func() bool { return reads(c, "n3") && leads(c, "n3") > 0 && diskState(c, "n3") == catalog.DiskWell })
		c.AwaitHealthy("n1")
		c.StopAll()
	})
}

// feed produces a few records each second, and returns the new total.
func feed(c *clustertest.Cluster, total int, d time.Duration) int {
	for range d / time.Second {
		c.Produce(total, total+8)
		total += 8
		time.Sleep(time.Second)
	}
	return total
}

// TestNoDiskIsBlamedForOtherDelays: all disks become slow together, or one seems slow on a busy machine.
func TestNoDiskIsBlamedForOtherDelays(t *testing.T) {
	const delay = 200 * time.Millisecond
	for cpuWait, slow := range map[time.Duration][]string{0: {"n1", "n2", "n3"}, delay: {"n3"}} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.New(t, 3, 3, 1)
			var waits atomic.Int64
			c.Yield = func() { time.Sleep(time.Duration(waits.Load())) }
			c.StartAll()
			c.AwaitHealthy("n1")
			waits.Store(int64(cpuWait))
			for _, id := range slow {
				c.Disks[id].Add(vfs.Rule{Op: vfs.OpSync, Delay: delay})
			}
			for total := 0; total < 200; {
				total = feed(c, total, time.Second)
				for id, n := range c.Nodes {
					if own, usual, isSlow := n.Links.View().SlowDisk(); isSlow {
						t.Fatalf("with a wait of %s for the CPU, %s counts as slow: %s against %s", cpuWait, id, own, usual)
					}
				}
			}
			c.StopAll()
		})
	}
}

// TestRetentionFreesAFullDisk: the node pauses with unread records, whose range expires meanwhile.
func TestRetentionFreesAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := clustertest.RetainConfig("every: 20s, ahead: 1, retain: 60s")
		config = strings.Replace(config, "    range:", "    history: 1m\n    range:", 1)
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
		c.StartAll()
		c.AwaitTables("n1")
		old := time.Now().UnixMilli()
		c.ProduceAt(old, old, old)
		c.AwaitDecided("n1", 3)
		tablet := c.OldestTablet("n1").ID
		c.Occupy("n1", 92)
		c.ProduceAt(old, old)

		c.AwaitThat("the range is dropped", func() bool { return c.EventsTable().Floor > old*1000 })
		c.WantWarning("n1", "shorten `history`")
		c.AwaitThat("its files are deleted", func() bool {
			_, exists := c.Nodes["n1"].Catalog.Snapshot().Tablet(tablet)
			return !exists
		})
		c.Occupy("n1", 50)
		c.ProduceAt(time.Now().UnixMilli())
		if k := c.AwaitDecided("n1", 6); k.Late != 2 {
			t.Errorf("got %d late records, want 2", k.Late)
		}
		c.WantExact("n1", "events", 1)

		// The note outlasts the counter.
		c.Stop("n1")
		c.Start("n1")
		c.AwaitHealthy("n1")
		c.WantWarning("n1", "ranges expired while full disks kept records unread")
		c.StopAll()
	})
}
