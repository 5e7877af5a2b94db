package connector

import (
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
)

// TestPowerCutInDeletion: a drained node loses its power between the files of a replica and its log. It must
// remember that the replica has left, or it takes it for damaged and copies it again.
func TestPowerCutInDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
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
		cut := c.arm(filesDeleted.String(), "n4", 0, 0)
		if _, err := n.system.propose(t.Context(), catalog.SetNodeState{Name: "n4", Incarnation: n.member().Incarnation, State: catalog.NodeDraining}); err != nil {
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
	})
}
