package node_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/clustertest"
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
	c := clustertest.New(t, 5, 3, 1)
	c.StartAll()
	defer c.StopAll()
	c.AwaitHealthy("n1")
	c.AwaitFormat("n1")
	n := c.Nodes["n4"]
	if err := n.Catalog.Save(t.Context()); err != nil {
		t.Fatal(err)
	}
	had := len(n.Catalog.Snapshot().ReplicasOn(n.Member()))
	trap := c.Arm(replicas.FilesDeleted.String(), "n4", 0, 0)
	defer time.AfterFunc(failures, c.Disks["n4"].Faulty.Add(vfs.Rule{Op: vfs.OpRename, Err: clustertest.ErrDisk})).Stop()
	if _, err := n.System.Propose(t.Context(), catalog.SetNodeState{Name: "n4", Incarnation: n.Member().Incarnation,
		State: catalog.NodeDraining}); err != nil {
		t.Fatal(err)
	}
	if !trap.Await(time.Minute) {
		t.Fatal("no replica was deleted")
	}
	c.Kill("n4", 0)
	c.Start("n4")
	if has := len(c.Nodes["n4"].Catalog.Snapshot().ReplicasOn(n.Member())); has >= had {
		t.Errorf("n4 starts with %d of its %d replicas", has, had)
	}
}

// TestReplicaThatCannotStartLeaves: its files and its error are removed when it is reassigned.
func TestReplicaThatCannotStartLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 5, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 100)
		c.Await("n4", 100)
		c.AwaitFormat("n1")
		time.Sleep(30 * time.Second) // replicas are rebalanced
		if err := c.Nodes["n4"].Checkpoint(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Kill("n4", 1)
		c.Disks["n4"].Add(vfs.Rule{Op: vfs.OpRead, Path: "manifest*", Err: clustertest.ErrDisk})
		c.Start("n4")
		time.Sleep(5 * time.Second)
		if len(c.Nodes["n4"].Faults.All()) == 0 {
			t.Fatal("all replicas run")
		}
		if _, err := c.NodeRequest(http.MethodPost, "n4/drain"); err != nil {
			t.Fatal(err)
		}
		c.AwaitPlaced("n1", func(loads map[string]int) bool { return loads["n4"] == 0 })
		time.Sleep(replicas.RepairPauseMax)
		if faults, groups := c.Nodes["n4"].Faults.All(), c.Nodes["n4"].Raft.Stored(); len(faults) > 0 || len(groups) > 1 {
			t.Errorf("n4 still has the faults %v, and the logs %v", faults, groups)
		}
	})
}
