package connector

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/replicas"
	"nyala/store/vfs"
)

// TestPowerCutInDeletion: a drained node loses power between deleting a replica's files and its
// log. It must remember that the replica was removed, or it would treat it as damaged and copy it
// again. So it deletes nothing while its catalog cannot be saved (seed 294 of healing).
func TestPowerCutInDeletion(t *testing.T) {
	for name, failures := range map[string]time.Duration{"saved": 0, "not saved at first": 30 * time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { cutPowerInDeletion(t, failures) })
		})
	}
}

// cutPowerInDeletion fails all renames on the drained node for the duration of failures.
func cutPowerInDeletion(t *testing.T, failures time.Duration) {
	c := newCluster(t, 5, 3, 1)
	c.startAll()
	defer c.stopAll()
	c.awaitHealthy("n1")
	c.awaitFormat("n1")
	n := c.nodes["n4"]
	if err := n.catalog.Save(t.Context()); err != nil {
		t.Fatal(err)
	}
	had := len(n.catalog.Snapshot().ReplicasOn(n.member()))
	cut := c.arm(replicas.FilesDeleted.String(), "n4", 0, 0)
	defer time.AfterFunc(failures, c.disks["n4"].faulty.Add(vfs.Rule{Op: vfs.OpRename, Err: errDisk})).Stop()
	if _, err := n.system.Propose(t.Context(), catalog.SetNodeState{Name: "n4", Incarnation: n.member().Incarnation,
		State: catalog.NodeDraining}); err != nil {
		t.Fatal(err)
	}
	if !cut.await(time.Minute) {
		t.Fatal("no replica was deleted")
	}
	c.kill("n4", 0)
	c.start("n4")
	if has := len(c.nodes["n4"].catalog.Snapshot().ReplicasOn(n.member())); has >= had {
		t.Errorf("n4 starts with %d of its %d replicas", has, had)
	}
}

// TestReplicaThatCannotStartLeaves: its files and its error are removed when it is reassigned.
func TestReplicaThatCannotStartLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 5, 3, 1)
		c.startAll()
		defer c.stopAll()
		c.produce(0, 100)
		c.await("n4", 100)
		c.awaitFormat("n1")
		time.Sleep(30 * time.Second) // replicas are rebalanced
		if err := c.nodes["n4"].Checkpoint(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.kill("n4", 1)
		c.disks["n4"].add(vfs.Rule{Op: vfs.OpRead, Path: "manifest*", Err: errDisk})
		c.start("n4")
		time.Sleep(5 * time.Second)
		if len(c.nodes["n4"].faults.All()) == 0 {
			t.Fatal("all replicas run")
		}
		if _, err := c.askNode(http.MethodPost, "n4/drain"); err != nil {
			t.Fatal(err)
		}
		c.awaitPlaced("n1", func(loads map[string]int) bool { return loads["n4"] == 0 })
		time.Sleep(replicas.RepairPauseMax)
		if faults, groups := c.nodes["n4"].faults.All(), c.nodes["n4"].raft.Stored(); len(faults) > 0 || len(groups) > 1 {
			t.Errorf("n4 still has the faults %v, and the logs %v", faults, groups)
		}
	})
}
