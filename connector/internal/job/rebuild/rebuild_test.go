package rebuild_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	exportplace "nyala/connector/export/place"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/remedytest"
	"nyala/connector/read/query"
	"nyala/store/vfs"
	"nyala/tools/exported"
)

func anyPass(catalog.Pass) bool { return true }

func finalPass(p catalog.Pass) bool { return p.Final }

// newLayout changes the key, a type and the partitioning of the table events.
var newLayout = []string{"[tenant, id]", "[id]", "tenant, type: int32", "tenant, type: string", "buckets: 2", "buckets: 3"}

func beginNewLayout(c *clustertest.Cluster) { c.BeginRebuild(newLayout...) }

// awaitRebuiltRows waits until a table has these rows of tenant, id and text.
func awaitRebuiltRows(c *clustertest.Cluster, id, table string, want ...string) {
	c.T.Helper()
	for end := time.Now().Add(90 * time.Second); ; time.Sleep(200 * time.Millisecond) {
		got, err := c.Table(id, table, "tenant", "id", "text")
		if slices.Equal(got, want) {
			return
		}
		if time.Now().After(end) {
			c.T.Fatalf("got the rows %q, %v, want %q", got, err, want)
		}
	}
}

func eventText(tenant, id int, text string) string {
	return fmt.Sprintf(`{"tenant":%d,"id":%d,"text":%q}`, tenant, id, text)
}

func TestRebuildWhileFed(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.Produce(0, 100)
		c.Await("n1", 100)
		c.WantRejection(clustertest.Adding(c.EditedTable(newLayout...)), "--rebuild")
		c.WantRejection(c.Rebuilding("name: text,", "name: txet,"), "column text is missing")
		old := c.EventsTable()
		owner, _ := c.Nodes["n1"].OptionsOf(c.Config.Connectors[0])
		_, release := c.HoldRebuild("rebuild.write", anyPass, func() { beginNewLayout(c) })
		beginNewLayout(c) // joins
		c.Produce(50, 200)
		c.Await("n1", 200)
		c.AwaitStatusText(true, "being rebuilt: copying, 0 of 100 rows")
		_, during := c.Count("n1", 0)
		hidden := fmt.Sprint("nyala.rebuild_", old.ID+1)
		if _, exists := c.Nodes["n1"].Catalog.Snapshot().Table(hidden); !exists {
			t.Errorf("there is no table %s", hidden)
		}
		for _, path := range []string{"/api/v1/tables/" + hidden + "/rows", "/iceberg/v1/namespaces/nyala/tables/" + hidden[6:]} {
			if got := c.Request("n1", http.MethodGet, path); got.Code != http.StatusNotFound {
				t.Errorf("the hidden table is readable: %s: status %d", path, got.Code)
			}
		}
		_, err := c.Submit("n1", clustertest.Adding(clustertest.SecondTable))
		clustertest.WantRemote(t, err, "table_rebuilding", "cancel-rebuild events")
		clustertest.WantRemote(t, c.CallNode("n1", http.MethodDelete, "/api/v1/tables/events", nil, nil), "conflict", "being rebuilt")

		_, release = c.HoldRebuild("rebuild.advance", finalPass, release)
		c.Produce(200, 300)
		_, err = c.Nodes["n1"].System.Propose(t.Context(), catalog.SetDesired{Connector: "app", Desired: catalog.Running})
		time.Sleep(10 * time.Second)
		if err == nil {
			t.Error("a connector was resumed during the final pass")
		}
		release()
		c.AwaitRebuild("n1")
		c.Await("n1", 300)
		if l, err := owner.Router.Layout("events"); err != nil || l.Schema.Version != old.Schema.Version {
			t.Errorf("an owner from before the swap routes to %+v, %v", l, err)
		}
		if rows, err := c.Table("n1", "events_before_2", "id"); len(rows) != 200 {
			t.Errorf("the old table has %d rows, %v", len(rows), err)
		}
		for _, q := range []query.Request{{At: during}, {Tablet: uint64(old.Partitions[0].Tablets[0])}} {
			if _, err := c.Nodes["n1"].Reader.Rows(t.Context(), "events", q); !strings.Contains(fmt.Sprint(err), "was rebuilt") {
				t.Errorf("a read from before the swap, %+v: got %v", q, err)
			}
		}
		if v, err := c.Verify("n1", "events"); err != nil || v.Result.Differences > 0 || v.Result.Complete || v.Result.NotCheckable != 200 {
			t.Errorf("verify: got %+v, %v", v, err)
		}
		const more = "      - {name: more, type: bool, default: true}\n    primary_key"
		c.Apply(clustertest.Adding(c.EditedTable(append(newLayout, "    primary_key", more)...)))
		c.AwaitStatusText(true, "events_before_2 has the rows from before")
	})
}

func TestRebuildStopsBeforeTheSwap(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.Produce(0, 130)
		c.Await("n1", 130)
		c.BeginRebuild("id, type: int64", "id, type: int8")
		c.AwaitRebuild("n1", "2 of 130 rows do not convert", "row (tenant=2, id=128): column id: got 128, want int8")

		_, release := c.HoldRebuild("rebuild.write", anyPass, func() { beginNewLayout(c) })
		c.ProduceValues(eventText(99, 5, "collides"))
		c.Await("n1", 131)
		release()
		c.AwaitRebuild("n1", "1 of 131 rows collide", "(tenant=99, id=5)", "both become (id=5)")
		c.AwaitStatusText(true, "rows collide with another under the new primary key (nyala")
		clustertest.WantRemote(t, c.CallNode("n1", http.MethodDelete, "/api/v1/tables/event/rebuild", nil, nil), "no_rebuild",
			"table event ")

		_, release = c.HoldRebuild("rebuild.advance", finalPass, func() { c.BeginRebuild("buckets: 2", "buckets: 1") })
		if err := c.CallNode("n1", http.MethodDelete, "/api/v1/tables/events/rebuild", nil, &struct{}{}); err != nil {
			t.Error(err)
		}
		release()
		c.Produce(130, 140)
		c.Await("n1", 141)
		if view := c.Nodes["n1"].Catalog.Snapshot(); len(view.Tables) != 4 || view.Definition.Newest().Number != 1 {
			t.Errorf("got %d tables and revision %d", len(view.Tables), view.Definition.Newest().Number)
		}
		c.WantExact("n1", "events", 141)
	})
}

// The new key is a column that updates change, so a pass must delete rows. The first leader is cut
// off before a write. The next one loses power in the final pass.
func TestRebuildSurvivesItsLeaders(t *testing.T) {
	clustertest.WithRevisionOne(t, 3, func(t *testing.T, c *clustertest.Cluster) {
		c.Send(0, eventText(1, 1, "a"), eventText(1, 2, "b"))
		c.Await("n1", 2)
		first, late := c.HoldRebuild("rebuild.write", anyPass, func() {
			c.BeginRebuild("[tenant, id]", "[id, text]", "string, nullable: true", "string")
		})
		c.Send(0, eventText(1, 1, "c"), eventText(1, 2, "d"))
		awaitRebuiltRows(c, "n1", "events", "1|1|c", "1|2|d")
		second, release := c.HoldRebuild("rebuild.advance", finalPass, func() { c.Isolate(first, true) })
		c.Isolate(first, false)
		late()
		c.Isolate(second, true)
		release()
		c.Kill(second, 0.5)
		c.Send(0, eventText(1, 3, "e"))
		c.AwaitRebuild(first)
		c.Isolate(second, false)
		c.Start(second)
		awaitRebuiltRows(c, second, "events", "1|1|c", "1|2|d", "1|3|e")
	})
}

func TestRebuildOutlastsTheHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.Config.Tables[0].History, c.Flush.Age, c.EntryRows = time.Minute, 5*time.Second, 16
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		c.Produce(0, 100)
		c.Await("n1", 100)
		_, release := c.HoldRebuild("rebuild.advance", func(p catalog.Pass) bool { return p.Next == 16 }, func() { beginNewLayout(c) })
		for i := range 15 { // the step stalls, and resumes within a tablet
			c.Produce(0, 101+i)
			time.Sleep(10 * time.Second)
		}
		release()
		c.AwaitRebuild("n1")
		c.Await("n1", 115)
	})
}

// Replays and direct writes are deduplicated by ledgers, which a rebuild does not copy.
func TestRebuildKeepsWritesAndReplaysApplied(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		const direct = `{"tenant":1,"id":1,"text":"direct","kafka_partition":9,"kafka_offset":9}`
		c.Apply(clustertest.Replacing(clustertest.Rejecting(c.Config, true).ShownDefinition()))
		c.ProduceExtra(1)
		c.AwaitDeadLetters("n1", 1)
		c.Apply(clustertest.Replacing(c.Config.ShownDefinition()))
		replayAll := func(want int64) {
			t.Helper()
			if got, err := c.ReplayOn("n1", replay.Request{}); err != nil || got.Replayed+got.Finished != want {
				t.Errorf("replay: got %+v, %v", got, err)
			}
		}
		replayAll(1)
		c.Apply(clustertest.Adding(c.EditedTable("name: events", clustertest.Renaming("events", "clicks"))))
		replayAll(0)
		c.WantExact("n1", "clicks", 1)
		c.Apply(clustertest.Adding(c.EditedTable("name: events", clustertest.Renaming("clicks", "events"))))
		c.Post("n1", "source=s&sequence=1", direct)
		awaitRebuiltRows(c, "n1", "events", "1|0|text 0", "1|1|direct")
		c.Send(0, eventText(1, 0, "newer"), eventText(1, 1, "newer"))
		awaitRebuiltRows(c, "n1", "events", "1|0|newer", "1|1|newer")

		_, release := c.HoldRebuild("rebuild.advance", finalPass, func() { beginNewLayout(c) })
		if _, err := c.ReplayOn("n1", replay.Request{}); !strings.Contains(fmt.Sprint(err), "being rebuilt") {
			t.Errorf("a replay during the final pass: got %v", err)
		}
		release()
		c.AwaitRebuild("n1")
		c.Post("n1", "source=s&sequence=1", direct)
		replayAll(0)
		awaitRebuiltRows(c, "n1", "events", "1|0|newer", "1|1|newer")
		c.Post("n1", "source=s&sequence=2", direct)
		awaitRebuiltRows(c, "n1", "events", "1|0|newer", "1|1|direct")
		if v, err := c.Verify("n1", "events"); err != nil || v.Result.Differences > 0 {
			t.Errorf("verify: got %+v, %v", v, err)
		}
	})
}

func TestExportFollowsRebuild(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		export, err := configs.ParseStoredDefinition(c.EditedTable() + "exports: [{table: events, to: /lake, every: 30s}]")
		if err != nil {
			t.Fatal(err)
		}
		c.Config.Exports, c.Shared = export.Exports, vfs.NewFaulty(vfs.NewMem())
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 100)
		c.Await("n1", 100)
		c.AwaitExport("n1", time.Now())
		beginNewLayout(c)
		c.AwaitRebuild("n1")
		c.AwaitExport("n1", time.Now())
		p, _ := exportplace.Open("/lake/events", exportplace.Options{FS: c.Shared})
		snapshots, _ := exported.Snapshots(t.Context(), p)
		for _, s := range snapshots {
			if s.Summary["total-records"] == "200" {
				t.Errorf("export %d has every row twice", s.Sequence)
			}
		}
		c.WantExported("n1", 25)
	})
}

// A node that has not learned of the swap could still read the old table's tablets.
func TestReadDuringRebuildAsksTheCatalog(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		_, release := c.HoldRebuild("rebuild.advance", finalPass, func() { beginNewLayout(c) })
		defer release()
		time.Sleep(time.Millisecond)
		if _, at := c.Count("n1", 0); int64(c.Nodes["n1"].Catalog.Clock()) < at {
			t.Error("the read did not pass through the catalog's log")
		}
	})
}

func TestRebuildFinishesAnInterruptedReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.Config = clustertest.Rejecting(c.Config, true)
		c.Replays = replay.Breaks{Letters: 1, After: func(_ context.Context, step string) error {
			return map[string]error{"claimed": clustertest.ErrInterrupted}[step]
		}}
		c.StartAll()
		defer c.StopAll()
		c.ProduceExtra(2)
		c.AwaitRevision(1)
		c.AwaitDeadLetters("n1", 2)
		c.Apply(clustertest.Replacing(clustertest.Rejecting(c.Config, false).ShownDefinition()))
		if _, err := c.ReplayOn("n1", replay.Request{}); err == nil {
			t.Fatal("the replay was not interrupted")
		}
		_, release := c.HoldRebuild("rebuild.advance", anyPass, func() { beginNewLayout(c) })
		if got, err := c.ReplayOn("n1", replay.Request{Dry: true}); !strings.Contains(fmt.Sprint(got.Refused), "table_rebuilding") {
			t.Errorf("got %+v, %v", got, err)
		}
		release()
		c.AwaitRebuild("n1")
		c.Await("n1", 1)
	})
}

func TestSeeksAroundARebuild(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.SendIDs(0, 10)
		c.AwaitRead("n1", 0, 10)
		c.Seek(clustertest.ToOffset(0, 5))
		beginNewLayout(c)
		c.AwaitRebuild("n1")
		if k, _ := c.Nodes["n1"].Catalog.Snapshot().Connector("app"); k.Desired != catalog.Paused {
			t.Error("the rebuild resumed a connector that it had not paused")
		}
		c.ResumeTo(10)
		c.BeginRebuild("buckets: 2", "buckets: 1")
		c.AwaitRebuild("n1")
		c.SendIDs(10, 12)
		c.AwaitRead("n1", 0, 12)
		c.Seek(clustertest.ToOffset(0, 0))
		c.ResumeTo(12)
		c.WantExact("n1", "events", 12)
	})
}

func TestRebuildStartsAgainWithoutItsHistory(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.Produce(0, 10)
		c.Await("n1", 10)
		_, release := c.HoldRebuild("rebuild.write", anyPass, func() { beginNewLayout(c) })
		r := c.Nodes["n1"].Catalog.Snapshot().Rebuild
		expired := r.Pass
		expired.At = 1
		if _, err := c.Nodes["n1"].System.Commit(t.Context(), catalog.AdvanceRebuild{New: r.New, From: r.Pass, To: expired}); err != nil {
			t.Error(err)
		}
		release()
		c.AwaitRebuild("n1")
		c.Await("n1", 10)
		if c.EventsTable().ID != r.New+1 {
			t.Errorf("got table %d, want the second hidden one", c.EventsTable().ID)
		}
	})
}

// A revision that was stored before commands were fenced can differ from its table.
func TestRebuildToTheStoredDefinition(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.Produce(0, 100)
		c.Await("n1", 100)
		text := c.EditedFile("[tenant, id]", "[id, tenant]").StoredDefinition()
		_, err := c.Nodes["n1"].System.Commit(t.Context(), catalog.Revise{Online: true, Revision: catalog.Revision{Number: 2, Text: text}})
		c.Must(err)
		c.AwaitStatusText(false, "nyala config pull | nyala apply - --rebuild --yes")
		if p := c.Progress("n1"); p.InForce {
			t.Errorf("got %+v, although the table has another key", p)
		}
		req := clustertest.Replacing(text)
		c.WantRejection(req, "--rebuild")
		req.Rebuild = true
		r := remedytest.FollowStatus(c, "to be rebuilt (nyala config pull | nyala apply - --rebuild --yes)")
		if printed := r.Run("nyala config pull"); !strings.Contains(printed.Stdout, "primary key [id tenant]") {
			t.Fatalf("got %s", printed)
		}
		c.AwaitRevision(3)
		c.Produce(100, 200)
		r.WantRows("events", "id,text", clustertest.EventRows(0, 200)...)
		c.AwaitHealthy("n1")
		if plan, err := c.Submit("n1", req); err != nil || plan.Rebuild != "" || len(plan.Changes) > 0 {
			t.Errorf("got %+v, %v, want no second rebuild", plan, err)
		}
	})
}
