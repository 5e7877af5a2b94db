package read_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/read/query"
)

// TestReadAcrossWake: a tablet sleeps when a read's timestamp is settled, and is woken before the
// read reaches it. No row follows, as when it is woken to be moved.
func TestReadAcrossWake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 3, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.SleepAfter = 20 * time.Second
		c.StartAll()
		defer c.StopAll()
		c.ProduceAt(time.Now().AddDate(0, 0, -5).UnixMilli())
		c.Await("n1", 1)
		n := c.Nodes["n1"]
		for _, after := range []time.Duration{0, 5 * time.Second} {
			c.AwaitAsleep(1, 2)
			_, at := c.Count("n1", 0)
			table, _ := n.Catalog.Snapshot().Table("events")
			tablet, _ := n.Catalog.Snapshot().Tablet(table.Partitions[0].Tablets[0])
			plan, err := query.Bind("events", table.Schema, query.Request{})
			if err == nil {
				err = n.Replicas.Wake(t.Context(), catalog.Wake{Tablet: tablet.ID, Wakes: tablet.Wakes})
			}
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(after)
			rows, err := n.Reader.Tablet(t.Context(), tablet.ID, plan, at)
			if err != nil {
				t.Fatalf("%s after the wake: %v", after, err)
			}
			if b, err := rows.Next(); err != nil || b.Rows != 1 {
				t.Errorf("%s after the wake: got %v, %v, want a row", after, b, err)
			}
			rows.Close()
		}
	})
}
