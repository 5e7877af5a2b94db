package recovery_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/store/schema"
)

// loseAfter calls write while a replica of the events lags, then loses the other two replicas and
// recovers. The catalog and nyala.replays keep their quorum, and the catalog's leader does not lag. It
// returns a node that is left.
func loseAfter(c *clustertest.Cluster, write func(node string)) (node string) {
	view := c.Nodes["n1"].Catalog.Snapshot()
	events, _ := view.Table("events")
	replays, _ := view.Table(schema.ReplaysTable)
	holders := func(id catalog.TabletID) map[string]bool {
		tablet, _ := view.Tablet(id)
		nodes := map[string]bool{}
		for _, r := range tablet.Replicas {
			nodes[r.Node] = r.Voter
		}
		return nodes
	}
	system, claims := holders(catalog.SystemTablet), holders(replays.Partitions[0].Tablets[0])
	for _, id := range events.Partitions[0].Tablets {
		tablet, _ := view.Tablet(id)
		for i, left := range tablet.Replicas {
			a, b := tablet.Replicas[(i+1)%3].Node, tablet.Replicas[(i+2)%3].Node
			if system[a] && system[b] || claims[a] && claims[b] || c.Nodes[left.Node].System.Leads() {
				continue
			}
			for _, n := range view.Nodes {
				if !holders(id)[n.Name] {
					node = n.Name
				}
			}
			lag(c, left.Node, []string{a, b}, 0, 0)
			time.Sleep(10 * time.Second)
			write(node)
			c.Kill(a, 0)
			c.Kill(b, 0)
			time.Sleep(5 * time.Second)
			if _, err := c.Recovery(node, http.MethodPost, a, b); err != nil {
				c.T.Fatal(err)
			}
			return node
		}
	}
	c.T.Fatal("no tablet has two replicas that the system tables can spare")
	return ""
}

func fiveNodesWithRows(t *testing.T) *clustertest.Cluster {
	c := clustertest.New(t, 5, 3, 1)
	c.StartAll()
	c.Produce(1000, 1100)
	c.Await("n1", 100)
	c.AwaitHealthy("n1")
	c.AwaitFormat("n1")
	time.Sleep(10 * time.Second) // until the new cluster is balanced, so that the tablets keep their nodes
	return c
}

func TestReplayedRowsReturnAfterRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := fiveNodesWithRows(t)
		defer c.StopAll()
		c.WriteDeadLetters("n1", 0, 20, clustertest.GoodEvent)
		node := loseAfter(c, func(node string) {
			if r, err := c.ReplayOn(node, replay.Request{}); err != nil || r.Replayed != 20 {
				t.Fatalf("replay: %+v, %v", r, err)
			}
		})
		time.Sleep(time.Minute)
		if rows, err := c.Table(node, "events", "id"); len(rows) != 120 {
			t.Errorf("got %d rows, %v, want 120", len(rows), err)
		}
		if r, err := c.ReplayOn(node, replay.Request{}); err != nil || r.Replayed+r.Finished != 0 {
			t.Errorf("another replay: %+v, %v", r, err)
		}
	})
}

func TestDirectWriteIsRepeatedAfterRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := fiveNodesWithRows(t)
		defer c.StopAll()
		var body strings.Builder
		for id := range 20 {
			body.WriteString(clustertest.DirectRow(id, "direct"))
		}
		write := func(node string) { c.PostUntilAnswered(node, "source=s&sequence=1", body.String()) }
		node := loseAfter(c, write)
		time.Sleep(10 * time.Second)
		if rows, err := c.Table(node, "events", "id"); err != nil || len(rows) == 120 {
			t.Fatalf("got %d rows, %v, want some to be lost", len(rows), err)
		}
		write(node)
		if rows, err := c.Table(node, "events", "id"); len(rows) != 120 {
			t.Errorf("got %d rows, %v, want 120", len(rows), err)
		}
	})
}

func TestRecoveredTabletGetsTheColumnsThatItMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := fiveNodesWithRows(t)
		defer c.StopAll()
		node := loseAfter(c, func(node string) {
			_, err := c.Submit(node, clustertest.Replacing(clustertest.Widened(c.Config, 1).ShownDefinition()))
			time.Sleep(20 * time.Second)
			if table, _ := c.Nodes[node].Catalog.Snapshot().Table("events"); table.Schema.Version != 2 {
				t.Fatalf("the column was not added: %v; %q", err, c.Nodes[node].Cluster.Status(t.Context()).Warnings)
			}
		})
		before, err := c.Rows(node)
		c.Must(err)
		c.Produce(5000, 5100)
		c.Await(node, len(before)+100)
		// Those rows alone do not prove it, because an entry may omit a column in which it has no value.
		for name, n := range c.Nodes {
			for _, tablet := range n.Tablets.Tablets() {
				if got := tablet.Schema().Version; tablet.Spec().Table == "events" && got != 2 {
					t.Errorf("%s: got the schema version %d, want 2", name, got)
				}
			}
		}
	})
}

// TestPrintedTimesPrecedeLostWrites: the only remaining node was down during the writes, and is
// started after the loss. Its timestamps are then behind by its downtime.
func TestPrintedTimesPrecedeLostWrites(t *testing.T) {
	for name, write := range map[string]func(*clustertest.Cluster){
		"put":   func(c *clustertest.Cluster) { c.PostUntilAnswered("n1", "", clustertest.DirectRow(1, "lost")) },
		"purge": func(c *clustertest.Cluster) { c.DeleteEvents("id = 0", true) },
	} {
		t.Run(name, func(t *testing.T) {
			clustertest.WithNodes(t, 3, func(t *testing.T, c *clustertest.Cluster) {
				c.PostUntilAnswered("n1", "", clustertest.DirectRow(0, "kept"))
				time.Sleep(5 * time.Second)
				c.Kill("n3", 1)
				time.Sleep(time.Second)
				written := time.Now()
				write(c)
				time.Sleep(20 * time.Second)
				c.Kill("n1", 0)
				c.Kill("n2", 0)
				c.Start("n3")
				time.Sleep(5 * time.Second)
				for _, method := range []string{http.MethodGet, http.MethodPost} {
					report, err := c.Recovery("n3", method, "n1", "n2")
					if c.WantTimesBefore(report, written, "table events", "the catalog") < 2 {
						t.Errorf("%s: got %q, %v, want a time for the table and one for the catalog", method, report.Losses, err)
					}
				}
			})
		})
	}
}
