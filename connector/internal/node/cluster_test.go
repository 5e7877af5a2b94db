package node_test

import (
	"context"
	"testing"
	"testing/synctest"

	"nyala/connector/internal/clustertest"
)

func TestClusterOfThree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		c.Produce(0, 2000)
		c.Await("n1", 2000)
		c.AwaitHealthy("n2")
		c.Kill("n2", 0.5)
		c.Produce(2000, 4000)
		c.Await("n3", 4000)
		c.Start("n2")
		c.Await("n2", 4000)
		c.AwaitHealthy("n1")
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Kill(id, 0)
		}
		c.StartAll()
		c.Await("n2", 4000)
		c.AwaitHealthy("n3")
		c.StopAll()
	})
}

func TestClusterOfOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		c.Produce(0, 1000)
		c.Await("n1", 1000)
		c.Kill("n1", 0)
		c.Start("n1")
		c.Produce(1000, 1500)
		c.Await("n1", 1500)
		c.StopAll()
	})
}

// TestRemoteReadsAndWrites has single-replica tablets on three nodes. Every node writes to tablets
// that it does not hold, and reads their rows and ledgers.
func TestRemoteReadsAndWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 1, 1)
		c.StartAll()
		c.Produce(0, 1000)
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Await(id, 1000)
			s, err := c.Nodes[id].Routes.Snapshots.Snapshot(context.Background(), "events", 0)
			if err != nil || len(s.Sources) != 4 {
				t.Fatalf("snapshot on %s: %+v, %v", id, s, err)
			}
			for _, source := range s.Sources {
				if source.NothingFrom < 250 {
					t.Errorf("on %s: nothing from %d of partition %d, want at least 250", id, source.NothingFrom, source.Partition)
				}
			}
		}
		c.StopAll()
	})
}
