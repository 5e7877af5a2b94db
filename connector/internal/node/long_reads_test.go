package node_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/clustertest"
	"nyala/connector/read/query"
)

// TestLongRead: an export runs for hours while its table is written. Each tablet that it reaches
// still has the rows of its timestamp. They expire a while after it ends.
func TestLongRead(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates hours; make test-long runs it")
	}
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.StartAll()
		now := time.Now()
		c.ProduceAt(now.UnixMilli(), now.UnixMilli())
		c.Await("n1", 2)
		n := c.Nodes["n1"]
		_, at := c.Count("n1", 0)
		table, _ := n.Catalog.Snapshot().Table("events")
		plan, err := query.Bind("events", table.Schema, query.Request{})
		if err != nil {
			t.Fatal(err)
		}
		long, err := n.Reader.Tablet(context.Background(), table.Partitions[0].Tablets[0], plan, at)
		if err != nil {
			t.Fatal(err)
		}
		write := func(d time.Duration) { // replaces one of the rows
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(3 * time.Minute) { // longer than the flush interval
				c.ProduceAt(now.UnixMilli())
			}
		}
		write(3 * time.Hour)
		if got, _ := c.Count("n1", at); got != 2 {
			t.Errorf("got %d rows as of the beginning of a long read, want 2", got)
		}
		if err := long.Close(); err != nil {
			t.Error(err)
		}
		write(90 * time.Minute)
		if _, err := n.Reader.Rows(context.Background(), "events", query.Request{At: at}); err == nil ||
			!strings.Contains(err.Error(), "history") {
			t.Errorf("got %v for a read as of 4 hours ago, want that the history does not reach so far", err)
		}
		c.StopAll()
	})
}
