package node_test

import (
	"errors"
	"fmt"
	"io/fs"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// running lists the replicas of events that run on a node.
func running(c *clustertest.Cluster, id string) (ids []catalog.TabletID) {
	for _, r := range c.Nodes[id].Replicas.All() {
		if r.Tablet.Spec().Table == "events" {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// TestReplicasStartBeforeCatalogLeader: a starting node runs its existing replicas before the
// system group has a leader, but creates none.
func TestReplicasStartBeforeCatalogLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		c.Produce(0, 400)
		c.Await("n1", 400)
		c.AwaitHealthy("n1")
		time.Sleep(3 * time.Second) // the catalog is saved
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Kill(id, 0.5)
		}
		c.Start("n1")
		time.Sleep(200 * time.Millisecond)
		if has := running(c, "n1"); len(has) != 2 {
			t.Errorf("tablets %v run alone, want 2", has)
		}
		select {
		case <-c.Nodes["n1"].Registered():
			t.Error("a node alone is ready")
		default:
		}
		c.Start("n2")
		c.Start("n3")
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Await(id, 400)
		}
		c.Produce(400, 500)
		c.Await("n2", 500)
		c.AwaitHealthy("n3")
		c.StopAll()
	})
}

// TestStartAfterTableWasDropped: a table was dropped and recreated while a node was down. The node
// runs its old replicas until its catalog has caught up, and then deletes them.
func TestStartAfterTableWasDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		c.Produce(0, 400)
		c.Await("n1", 400)
		c.AwaitHealthy("n1")
		time.Sleep(3 * time.Second)
		old := running(c, "n3")
		c.Kill("n3", 1)
		c.DropNow("n1", "events")
		c.Start("n3")
		early := false
		for range 2000 {
			if has := running(c, "n3"); len(has) == len(old) && has[0] <= max(old[0], old[1]) {
				early = true
				break
			}
			time.Sleep(time.Millisecond)
		}
		if !early {
			t.Error("what the node has did not run before it was told")
		}
		c.AwaitHealthy("n1")
		time.Sleep(5 * time.Second)
		for _, id := range old {
			if _, err := c.Disks["n3"].Stat(fmt.Sprintf("data/n3/tablets/%d/manifest", id)); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("tablet %d was dropped, and is there: %v", id, err)
			}
			if c.Nodes["n3"].Replicas.Get(id) != nil {
				t.Errorf("tablet %d was dropped, and runs", id)
			}
		}
		c.StopAll()
	})
}

// TestStartOfReplacedDirectoryIsRejected starts a node on its old data directory after a new one
// has registered. It is rejected, and its replicas stop.
func TestStartOfReplacedDirectoryIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		c.Produce(0, 400)
		c.Await("n1", 400)
		c.AwaitHealthy("n1")
		time.Sleep(3 * time.Second)
		c.Kill("n3", 1)
		old := c.Disks["n3"]
		c.Disks["n3"] = clustertest.NewDisk(vfs.NewMem())
		c.Start("n3")
		c.AwaitHealthy("n1")
		c.Kill("n3", 1)
		now := c.Disks["n3"]
		c.Disks["n3"] = old
		c.Start("n3")
		time.Sleep(5 * time.Second)
		if has := running(c, "n3"); len(has) != 0 {
			t.Errorf("tablets %v run in a directory that was replaced", has)
		}
		c.Produce(400, 500)
		c.Await("n1", 500)
		c.Kill("n3", 1)
		c.Disks["n3"] = now
		c.Start("n3")
		c.Await("n3", 500)
		c.AwaitHealthy("n1")
		c.StopAll()
	})
}
