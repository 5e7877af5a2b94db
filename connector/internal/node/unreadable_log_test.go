package node_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/connector/read"
	"nyala/store/vfs"
)

// TestUnreadableLogIsReportedUntilItIsReplayed: a replica is restarted at once after a failed read. If that
// cleared its error, the status would never name a bad sector, although each replay ends there.
func TestUnreadableLogIsReportedUntilItIsReplayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const records = 100
		c := clustertest.New(t, 1, 1, 1)
		c.Flush = node.FlushOptions{Bytes: 16 << 20, Age: time.Hour}
		c.StartAll()
		defer c.StopAll()
		for i := range records {
			c.Produce(i, i+1)
			c.Await("n1", i+1)
		}
		tablets := read.AllTablets(c.EventsTable())
		c.Must(c.Nodes["n1"].Catalog.Save(t.Context()))
		c.Kill("n1", 1)

		// The replays of the table take over a minute. All others have ended when one read fails.
		disk := c.Disks["n1"]
		slow := vfs.Rule{Op: vfs.OpRead, Path: "*.wal", Delay: 400 * time.Millisecond}
		disk.Add(slow)
		c.Start("n1")
		n := c.Nodes["n1"]
		time.Sleep(20 * time.Second)
		first := n.Replicas.All()
		c.AwaitThat("a replay fails", func() bool {
			if slices.ContainsFunc(first, func(r *replicas.Replica) bool { return r.Group.Err() != nil }) {
				return true
			}
			disk.Heal()
			disk.Add(vfs.Rule{Op: vfs.OpRead, Path: "*.wal", Count: 1, Err: clustertest.ErrDisk})
			disk.Add(slow)
			return false
		})

		isRestarted := func(id catalog.TabletID) bool {
			now := n.Replicas.Get(id)
			return now != nil && !slices.Contains(first, now)
		}
		c.AwaitThat("a replica is restarted", func() bool { return slices.ContainsFunc(tablets, isRestarted) })
		time.Sleep(2 * time.Second)
		if !c.IsReported("n1", clustertest.ErrDisk.Error()) {
			t.Errorf("the status does not name the error: %q", n.Cluster.Status(t.Context()).Reasons)
		}

		disk.Heal()
		c.AwaitHealthy("n1")
		c.Await("n1", records)
	})
}
