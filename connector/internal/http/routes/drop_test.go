package routes_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/position"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/ingest"
	"nyala/store/schema"
)

// TestDropUnderLoad: a table is dropped while its connector reads, and recreated within a second,
// since all nodes still have it in their files. Nodes still run the old connector meanwhile, and
// one does not even learn of the drop for a while. The new table starts at start_from, and has each
// record once and nothing of the old table.
func TestDropUnderLoad(t *testing.T) {
	for _, isolate := range []string{"", "n3"} {
		t.Run("cut off "+isolate, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.New(t, 3, 3, 1)
				c.StartAll()
				defer c.StopAll()
				c.ProduceValues(`{"tenant":"no number","id":-1}`, `{"tenant":"no number","id":-2}`)
				c.Produce(0, 500)
				c.Await("n1", 500)
				c.AwaitHealthy("n1")
				view := c.Nodes["n1"].Catalog.Snapshot()
				old, _ := view.Table("events")

				var late []ingest.Checkpoint
				for _, k := range c.Nodes["n1"].Catalog.Checkpoints() {
					late = append(late, ingest.Checkpoint{Source: k.Source, Next: k.Next + 1000})
				}

				var ended atomic.Bool
				produced := make(chan int)
				go func() {
					n := 500
					for ; !ended.Load(); n += 20 {
						c.Produce(n, n+20)
						time.Sleep(100 * time.Millisecond)
					}
					produced <- n
				}()
				time.Sleep(300 * time.Millisecond)
				if isolate != "" {
					c.Net.Isolate(isolate + ":7401")
				}
				for range 2 { // the second one is as sudden as the first
					before := awaitConnector(c, "n1", "app", 0)
					c.DropNow("n1", "events")
					awaitConnector(c, "n1", "app", before.InForce().Version+1)
					record := position.Record{System: c.Nodes["n1"].System, Incarnation: before.Life}
					if _, err := record.Raise(t.Context(), late); err == nil {
						t.Error("a checkpoint of the old connector counts for the new one")
					}
				}
				c.Net.Rejoin("n3:7401")
				time.Sleep(3 * time.Second)
				ended.Store(true)
				rows := <-produced
				c.Await("n1", rows)
				c.Await("n3", rows)
				if fresh, _ := c.Nodes["n1"].Catalog.Snapshot().Table("events"); fresh.ID == old.ID {
					t.Error("the table was not recreated")
				}
				c.AwaitHealthy("n2")
				if v := c.WantExact("n2", "events", int64(rows)); v.Result.DeadLetters != 2 {
					t.Errorf("%d dead letters, want 2", v.Result.DeadLetters)
				}
				time.Sleep(10 * time.Second)
				for _, p := range old.Partitions {
					for _, id := range p.Tablets {
						for node := range c.Nodes {
							if _, err := c.Disks[node].Stat(fmt.Sprintf("data/%s/tablets/%d/manifest", node, id)); err == nil {
								t.Errorf("the old tablet %d is still on %s", id, node)
							}
						}
					}
				}
			})
		})
	}
}

// awaitConnector waits until the catalog has a connector with at least the given incarnation.
func awaitConnector(c *clustertest.Cluster, node, name string, incarnation uint32) *catalog.Connector {
	c.T.Helper()
	for range 600 {
		if k, ok := c.Nodes[node].Catalog.Snapshot().Connector(name); ok && k.Life >= incarnation {
			return k
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.T.Fatalf("connector %s was not recreated", name)
	return nil
}

// TestDropTable drops a table that was removed from the files, which then still manage the cluster.
// When the files list it again, it starts empty.
func TestDropTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.ProduceValues(`{"tenant":"no number","id":-1}`)
		c.Produce(0, 300)
		c.Await("n1", 300)
		c.AwaitHealthy("n1")
		drop := func(table string) (out api.DroppedTable, err error) {
			client := api.Client{Server: "n2:7481", HTTP: c.Nodes["n2"].Peers.Users}
			res, err := client.Do(t.Context(), http.MethodDelete, "/api/v1/tables/"+table, nil, nil)
			if err != nil {
				return out, err
			}
			defer res.Body.Close()
			return out, json.NewDecoder(res.Body).Decode(&out)
		}
		rejected := func(table, code, text string) {
			t.Helper()
			_, err := drop(table)
			if remote := (*api.RemoteError)(nil); !errors.As(err, &remote) || remote.Code != code ||
				!strings.Contains(remote.Message, text) {
				t.Errorf("drop of %s: got %v, want %s: %s", table, err, code, text)
			}
		}
		rejected("none", "table_not_found", "none")
		rejected(schema.DeadLettersTable, "system_table", "is a system table")
		without := *c.Config
		without.Tables, without.Connectors = nil, nil
		restart := func(with *configs.Config, nodes ...string) {
			for _, id := range nodes {
				c.Kill(id, 1)
				c.Configs[id] = with
				c.Start(id)
			}
		}
		restart(&without, "n1", "n2", "n3")
		c.AwaitHealthy("n1")
		if out, err := drop("events"); err != nil || out.Tablets != 2 || len(out.Connectors) != 1 || out.Clearing {
			t.Fatalf("got %+v, %v", out, err)
		}
		rejected("events", "table_not_found", "events")
		c.Produce(300, 400)
		// The table is recreated with another column, which accepts the record that was a dead
		// letter.
		other := *c.Config
		other.Tables = slices.Clone(c.Config.Tables)
		columns := slices.Clone(other.Tables[0].Columns)
		columns[0].Type = columns[2].Type
		other.Tables[0].Columns = columns
		restart(&other, "n1", "n2", "n3")
		c.Await("n1", 401)
		c.AwaitHealthy("n2")
		if v := c.WantExact("n3", "events", 401); v.Result.DeadLetters != 0 {
			t.Errorf("%d dead letters, want none", v.Result.DeadLetters)
		}
	})
}

// TestDropDuringReplay: a table is dropped and recreated while dead letters are replayed into it.
// The new table gets none of them.
func TestDropDuringReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		var dropped atomic.Bool // tablets are written concurrently
		c.Replays = replay.Breaks{EntryRows: 11, After: func(_ context.Context, step string) error {
			if table, ok := c.Nodes["n1"].Catalog.Snapshot().Table("events"); ok && step == "entry" && hasRows(c, table) &&
				dropped.CompareAndSwap(false, true) {
				before := awaitConnector(c, "n1", "app", 0)
				c.DropNow("n1", "events")
				awaitConnector(c, "n1", "app", before.InForce().Version+1)
			}
			return nil
		}}
		c.StartAll()
		defer c.StopAll()
		c.AwaitTables("n1")
		c.AwaitHealthy("n1")
		c.WriteDeadLetters("n1", 0, 100, clustertest.GoodEvent)
		if _, err := c.ReplayOn("n1", replay.Request{}); err == nil ||
			!strings.Contains(err.Error(), "table events was dropped in the meantime") {
			t.Errorf("got %v, want that the table was dropped", err)
		}
		if !dropped.Load() {
			t.Fatal("nothing was replayed before")
		}
		if again, err := c.ReplayOn("n1", replay.Request{}); err != nil || again.Letters != 0 {
			t.Errorf("afterwards: %+v, %v", again, err)
		}
		c.Await("n1", 0)
	})
}

// hasRows reports whether any tablet of a table has rows.
func hasRows(c *clustertest.Cluster, table *catalog.Table) bool {
	for _, id := range table.Partitions[0].Tablets {
		if r := c.Nodes["n1"].Replicas.Get(id); r != nil && r.Tablet.Status().Rows > 0 {
			return true
		}
	}
	return false
}
