package node_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/http/routes"
)

// TestFlushAndCompactFromAnyNode: any node can make the leader flush and compact a tablet, and the
// other replicas follow.
func TestFlushAndCompactFromAnyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.Flush.Bytes, c.Flush.Age = 64<<20, time.Hour // so that only the requests flush
		c.StartAll()
		defer c.StopAll()
		work := func(node string, w routes.Work) (all []api.TabletWork) {
			t.Helper()
			view := c.Nodes[node].Catalog.Snapshot()
			table, _ := view.Table("events")
			for _, id := range table.Partitions[0].Tablets {
				tablet, _ := view.Tablet(id)
				done, err := c.Nodes[node].Routes.RunOnLeader(context.Background(), view, tablet, w)
				if err != nil {
					t.Fatalf("%s: %s of %d: %v", node, w, id, err)
				}
				all = append(all, done)
			}
			return all
		}
		for i := range 3 {
			c.Produce(100*i, 100*(i+1))
			c.Await("n1", 100*(i+1))
			for _, done := range work("n2", routes.Flush) {
				if !done.Done || done.After.DiskRowSets != i+1 || done.Table != "events" {
					t.Errorf("flush %d: %+v", i, done)
				}
			}
		}
		for _, node := range []string{"n3", "n1"} {
			for _, done := range work(node, routes.Compact) {
				if done.Done != (node == "n3") || done.After.DiskRowSets != 1 || done.Node == "" {
					t.Errorf("compaction requested on %s: %+v", node, done)
				}
			}
		}
		time.Sleep(10 * time.Second) // the followers take up to 3 s to install the new files
		c.Await("n2", 300)
		merges, again := 0.0, 0.0
		for _, node := range []string{"n1", "n2", "n3"} {
			merges += c.Metric(node, "nyala_compaction_seconds")
			again += c.Metric(node, "nyala_compaction_written_bytes_total") // a replica that lags gets all files at once
			if files := c.Metric(node, "nyala_rowsets"); files != 2 {
				t.Errorf("%s has %v files, want 2", node, files)
			}
		}
		if merges < 2 || again == 0 {
			t.Errorf("%v merges were observed, and %v bytes written again", merges, again)
		}
		for _, tablet := range c.AwaitHealthy("n1").Tablets {
			for _, r := range tablet.Replicas {
				if tablet.Table == "events" && r.DiskRowSets != 1 {
					t.Errorf("tablet %s has %d files on %s", tablet.ID, r.DiskRowSets, r.Node)
				}
			}
		}
	})
}
