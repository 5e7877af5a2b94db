package node_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/store"
)

// While a compaction takes long, writes wait instead of adding files, and none is lost.
func TestWritesStallAtTheHeightLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const flushes = 26
		c := clustertest.New(t, 3, 3, 1)
		c.Config = c.EditedFile("buckets: 2", "buckets: 1")
		c.Flush.Age = time.Second
		slow := &clustertest.Trap{Point: store.CompactWritten.String(), Hold: make(chan struct{})}
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.ArmTrap(slow)
		for i := range flushes { // each file covers the middle keys
			c.ProduceValues(fmt.Sprintf(`{"tenant":0,"id":%d}`, i), fmt.Sprintf(`{"tenant":0,"id":%d}`, 2*flushes-1-i))
			time.Sleep(3 * time.Second)
		}
		tablet := c.Nodes["n1"].Tablets.Tablet(store.ID(c.EventsTable().Partitions[0].Tablets[0]))
		if got := tablet.Brief().Height; got != 19 && got != 20 {
			t.Errorf("got a height of %d, want 19 or 20", got)
		}
		time.AfterFunc(15*time.Second, func() { close(slow.Hold) })
		c.AwaitStatusText(false, "writes are stalled")
		if got := c.Post("n2", "", `{"tenant":0,"id":0,"kafka_partition":0,"kafka_offset":0}`); got.Error.Code != "" {
			t.Errorf("a write during the stall: %+v", got.Error)
		}
		c.Await("n1", 2*flushes)
		c.AwaitHealthy("n1")
	})
}
