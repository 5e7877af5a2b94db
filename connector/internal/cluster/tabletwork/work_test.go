package tabletwork_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/cluster/tabletwork"
	"nyala/connector/internal/clustertest"
)

// TestFlushAndCompactFromAnyNode: any node can make the leader flush and compact a tablet, and the
// other replicas follow.
func TestFlushAndCompactFromAnyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.Flush.Bytes, c.Flush.Age = 64<<20, time.Hour // so that only the requests flush
		c.StartAll()
		defer c.StopAll()
		work := func(node string, w tabletwork.Work) (all []api.TabletWork) {
			t.Helper()
			view := c.Nodes[node].Catalog.Snapshot()
			table, _ := view.Table("events")
			for _, id := range table.Partitions[0].Tablets {
				tablet, _ := view.Tablet(id)
				done, err := clustertest.TabletWork(c.Nodes[node]).RunOnLeader(context.Background(), view, tablet, w)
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
			for _, done := range work("n2", tabletwork.Flush) {
				if !done.Done || done.After.DiskRowSets != i+1 || done.Table != "events" {
					t.Errorf("flush %d: %+v", i, done)
				}
			}
		}
		for _, node := range []string{"n3", "n1"} {
			for _, done := range work(node, tabletwork.Compact) {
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

// A range often sleeps before its dead rows have left the history.
func TestDeadRowsOfASleepingTablet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithSlowHeartbeats(t, 1,
			strings.Replace(clustertest.RangedConfig, "    range:", "    history: 12m\n    range:", 1))
		defer c.StopAll()
		few, many := time.Now().AddDate(0, 0, -5).UnixMilli(), time.Now().AddDate(0, 0, -4).UnixMilli()
		c.ProduceAt(many, few, few, few, few)
		c.Await("n1", 5)
		c.ProduceAt(many, few)
		awaitDead := func(what string, want ...int64) {
			c.AwaitThat(what, func() bool {
				var got []int64
				for _, tablet := range c.Nodes["n1"].Cluster.Status(t.Context()).Tablets {
					if tablet.Asleep && tablet.Rows > 0 {
						got = append(got, tablet.Replicas[0].DeadRows)
					}
				}
				return slices.Equal(got, want)
			})
		}
		time.Sleep(11 * time.Minute)
		awaitDead("the status has the dead rows", 1, 1)
		time.Sleep(30 * time.Minute)
		awaitDead("the range with many is compacted", 1, 0)
		n := c.Nodes["n1"]
		done, err := clustertest.TabletWork(n).RunOnLeader(t.Context(), n.Catalog.Snapshot(), c.OldestTablet("n1"), tabletwork.Compact)
		if err != nil || done.Before.DeadRows != 1 || done.After.DeadRows != 0 {
			t.Errorf("a manual compaction of the other: got %+v, %v", done, err)
		}
	})
}
