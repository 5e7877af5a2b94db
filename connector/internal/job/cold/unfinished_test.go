package cold_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/clustertest"
)

// The second attempt uploads the same name, so that name never becomes garbage.
func TestUnfinishedUploadIsRemovedBesideItsObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, clustertest.ColdConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		var faults clustertest.ColdFaults
		var failed atomic.Bool
		faults.Set(func(_ context.Context, r clustertest.ColdRequest) error {
			if r.Operation == "Commit" && !failed.Swap(true) {
				return clustertest.ErrColdDown
			}
			return nil
		})
		c.AllowVault()
		c.WrapCold, c.SleepAfter = faults.Wrap, 10*time.Second
		c.StartAll()
		defer c.StopAll()
		c.Send(0, "{"+clustertest.OrderKey(3, 1)+"}")
		c.AwaitCold("events", 1)
		if objects := c.ColdObjects(clustertest.ColdTo); len(objects) != 3 {
			t.Fatalf("got %q, want two objects and an unfinished upload", objects)
		}
		c.AwaitThat("the unfinished upload is removed", func() bool { return len(c.ColdObjects(clustertest.ColdTo)) < 3 })
		listed, err := c.CheckColdObjects(c.Nodes["n1"].Catalog.Snapshot())
		if objects := c.ColdObjects(clustertest.ColdTo); err != nil || len(listed) != 2 || !slices.Equal(objects, listed) {
			t.Errorf("got %q, want the two objects %q: %v", objects, listed, err)
		}
	})
}
