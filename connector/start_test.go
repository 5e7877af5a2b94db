package connector

import (
	"errors"
	"fmt"
	"io/fs"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/store/vfs"
)

// running lists the replicas of events that run on a node.
func (c *cluster) running(id string) (ids []catalog.TabletID) {
	for _, r := range c.nodes[id].replicas.All() {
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
		c := newCluster(t, 3, 3, 1)
		c.startAll()
		c.produce(0, 400)
		c.await("n1", 400)
		c.awaitHealthy("n1")
		time.Sleep(3 * time.Second) // the catalog is saved
		for _, id := range []string{"n1", "n2", "n3"} {
			c.kill(id, 0.5)
		}
		c.start("n1")
		time.Sleep(200 * time.Millisecond)
		if has := c.running("n1"); len(has) != 2 {
			t.Errorf("tablets %v run alone, want 2", has)
		}
		select {
		case <-c.nodes["n1"].ready:
			t.Error("a node alone is ready")
		default:
		}
		c.start("n2")
		c.start("n3")
		for _, id := range []string{"n1", "n2", "n3"} {
			c.await(id, 400)
		}
		c.produce(400, 500)
		c.await("n2", 500)
		c.awaitHealthy("n3")
		c.stopAll()
	})
}

// TestStartAfterTableWasDropped: a table was dropped and recreated while a node was down. The node
// runs its old replicas until its catalog has caught up, and then deletes them.
func TestStartAfterTableWasDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 3, 1)
		c.startAll()
		c.produce(0, 400)
		c.await("n1", 400)
		c.awaitHealthy("n1")
		time.Sleep(3 * time.Second)
		old := c.running("n3")
		c.kill("n3", 1)
		c.dropNow("n1", "events")
		c.start("n3")
		early := false
		for range 2000 {
			if has := c.running("n3"); len(has) == len(old) && has[0] <= max(old[0], old[1]) {
				early = true
				break
			}
			time.Sleep(time.Millisecond)
		}
		if !early {
			t.Error("what the node has did not run before it was told")
		}
		c.awaitHealthy("n1")
		time.Sleep(5 * time.Second)
		for _, id := range old {
			if _, err := c.disks["n3"].Stat(fmt.Sprintf("data/n3/tablets/%d/manifest", id)); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("tablet %d was dropped, and is there: %v", id, err)
			}
			if c.nodes["n3"].replicas.Get(id) != nil {
				t.Errorf("tablet %d was dropped, and runs", id)
			}
		}
		c.stopAll()
	})
}

// TestStartOfReplacedDirectoryIsRejected starts a node on its old data directory after a new one
// has registered. It is rejected, and its replicas stop.
func TestStartOfReplacedDirectoryIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 3, 1)
		c.startAll()
		c.produce(0, 400)
		c.await("n1", 400)
		c.awaitHealthy("n1")
		time.Sleep(3 * time.Second)
		c.kill("n3", 1)
		old := c.disks["n3"]
		c.disks["n3"] = newDisk(vfs.NewMem())
		c.start("n3")
		c.awaitHealthy("n1")
		c.kill("n3", 1)
		now := c.disks["n3"]
		c.disks["n3"] = old
		c.start("n3")
		time.Sleep(5 * time.Second)
		if has := c.running("n3"); len(has) != 0 {
			t.Errorf("tablets %v run in a directory that was replaced", has)
		}
		c.produce(400, 500)
		c.await("n1", 500)
		c.kill("n3", 1)
		c.disks["n3"] = now
		c.start("n3")
		c.await("n3", 500)
		c.awaitHealthy("n1")
		c.stopAll()
	})
}
