package connector

import (
	"context"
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
	exportplace "nyala/connector/export/place"
	"nyala/connector/internal/replay"
	"nyala/connector/read/query"
	"nyala/store/vfs"
	"nyala/tools/exported"
)

// rebuildHold lets a test act between the steps of a rebuild.
type rebuildHold struct {
	hook atomic.Pointer[func(id, point string)]
}

func (h *rebuildHold) reached(id, point string) {
	if hook := h.hook.Load(); hook != nil && strings.HasPrefix(point, "rebuild.") {
		(*hook)(id, point)
	}
}

// holdRebuild calls start, and waits until a node reaches a point with matching progress. That
// node's rebuild continues when release is called.
func (c *cluster) holdRebuild(point string, when func(catalog.Pass) bool, start func()) (node string, release func()) {
	c.t.Helper()
	catalogs := map[string]*catalog.Catalog{}
	for id, n := range c.nodes {
		catalogs[id] = n.catalog
	}
	held := make(chan string)
	ctx, release := context.WithTimeout(context.Background(), 20*time.Minute)
	c.holding.hook.Store(new(func(id, at string) {
		if r := catalogs[id].Snapshot().Rebuild; at == point && r != nil && when(r.Pass) && c.holding.hook.Swap(nil) != nil {
			held <- id
			<-ctx.Done()
		}
	}))
	start()
	select {
	case node = <-held:
	case <-time.After(2 * time.Minute):
		c.t.Fatalf("the rebuild does not reach %s: %+v", point, c.progress("n1"))
	}
	return node, release
}

func anyPass(catalog.Pass) bool     { return true }
func finalPass(p catalog.Pass) bool { return p.Final }

// newLayout changes the key, a type and the partitioning of the table events.
var newLayout = []string{"[tenant, id]", "[id]", "tenant, type: int32", "tenant, type: string", "buckets: 2", "buckets: 3"}

func (c *cluster) rebuilding(pairs ...string) api.ApplyRequest {
	req := adding(c.editedTable(pairs...))
	req.Rebuild = true
	return req
}

func (c *cluster) beginRebuild(pairs ...string) {
	c.t.Helper()
	if plan, err := c.submit("n1", c.rebuilding(pairs...)); err != nil || plan.Rebuild == "" {
		c.t.Fatalf("got %+v, %v", plan, err)
	}
}

func (c *cluster) beginNewLayout() { c.beginRebuild(newLayout...) }

func (c *cluster) progress(id string) (p api.RevisionProgress) {
	if err := c.callNode(id, http.MethodGet, "/api/v1/definition/progress", nil, &p); err != nil {
		p.Rebuild = &api.Rebuild{Step: err.Error()}
	}
	return p
}

// awaitRebuild waits until the rebuild has ended, with an error that has all of the texts, or none.
func (c *cluster) awaitRebuild(id string, texts ...string) {
	c.t.Helper()
	var p api.RevisionProgress
	c.awaitThat("the rebuild ends", func() bool { p = c.progress(id); return p.Rebuild == nil })
	lacks := func(text string) bool { return !strings.Contains(p.RebuildError, text) }
	if texts == nil && p.RebuildError != "" || slices.ContainsFunc(texts, lacks) {
		c.t.Fatalf("the rebuild ended with %q, want %q", p.RebuildError, texts)
	}
}

// awaitRebuiltRows waits until a table has these rows of tenant, id and text.
func (c *cluster) awaitRebuiltRows(id, table string, want ...string) {
	c.t.Helper()
	for end := time.Now().Add(90 * time.Second); ; time.Sleep(200 * time.Millisecond) {
		got, err := c.table(id, table, "tenant", "id", "text")
		if slices.Equal(got, want) {
			return
		}
		if time.Now().After(end) {
			c.t.Fatalf("got the rows %q, %v, want %q", got, err, want)
		}
	}
}

func eventText(tenant, id int, text string) string {
	return fmt.Sprintf(`{"tenant":%d,"id":%d,"text":%q}`, tenant, id, text)
}

func TestRebuildWhileFed(t *testing.T) {
	withRevisionOne(t, 1, func(t *testing.T, c *cluster) {
		c.produce(0, 100)
		c.await("n1", 100)
		c.wantRejection(adding(c.editedTable(newLayout...)), "--rebuild")
		c.wantRejection(c.rebuilding("name: text,", "name: txet,"), "column text is missing")
		old := c.eventsTable()
		owner, _ := c.nodes["n1"].connectorOptions(c.config.Connectors[0])
		_, release := c.holdRebuild("rebuild.write", anyPass, c.beginNewLayout)
		c.beginNewLayout() // joins
		c.produce(50, 200)
		c.await("n1", 200)
		c.awaitStatusText(true, "being rebuilt: copying, 0 of 100 rows")
		_, during := c.count("n1", 0)
		hidden := fmt.Sprint("nyala.rebuild_", old.ID+1)
		if _, exists := c.nodes["n1"].catalog.Snapshot().Table(hidden); !exists {
			t.Errorf("there is no table %s", hidden)
		}
		for _, path := range []string{"/api/v1/tables/" + hidden + "/rows", "/iceberg/v1/namespaces/nyala/tables/" + hidden[6:]} {
			if got := c.askSite("n1", http.MethodGet, path); got.Code != http.StatusNotFound {
				t.Errorf("the hidden table is readable: %s: status %d", path, got.Code)
			}
		}
		_, err := c.submit("n1", adding(secondTable))
		wantRemote(t, err, "table_rebuilding", "cancel-rebuild events")
		wantRemote(t, c.callNode("n1", http.MethodDelete, "/api/v1/tables/events", nil, nil), "conflict", "being rebuilt")

		_, release = c.holdRebuild("rebuild.advance", finalPass, release)
		c.produce(200, 300)
		_, err = c.nodes["n1"].system.Propose(t.Context(), catalog.SetDesired{Connector: "app", Desired: catalog.Running})
		if time.Sleep(10 * time.Second); err == nil {
			t.Error("a connector was resumed during the final pass")
		}
		release()
		c.awaitRebuild("n1")
		c.await("n1", 300)
		if l, err := owner.Router.Layout("events"); err != nil || l.Schema.Version != old.Schema.Version {
			t.Errorf("an owner from before the swap routes to %+v, %v", l, err)
		}
		if rows, err := c.table("n1", "events_before_2", "id"); len(rows) != 200 {
			t.Errorf("the old table has %d rows, %v", len(rows), err)
		}
		for _, q := range []query.Request{{At: during}, {Tablet: uint64(old.Partitions[0].Tablets[0])}} {
			if _, err := c.nodes["n1"].reader.Rows(t.Context(), "events", q); !strings.Contains(fmt.Sprint(err), "was rebuilt") {
				t.Errorf("a read from before the swap, %+v: got %v", q, err)
			}
		}
		if v, err := c.verify("n1", "events"); err != nil || v.result.Differences > 0 || v.result.Complete || v.result.NotCheckable != 200 {
			t.Errorf("verify: got %+v, %v", v, err)
		}
		const more = "      - {name: more, type: bool, default: true}\n    primary_key"
		c.apply(adding(c.editedTable(append(newLayout, "    primary_key", more)...)))
		c.awaitStatusText(true, "events_before_2 has the rows from before")
	})
}

func TestRebuildStopsBeforeTheSwap(t *testing.T) {
	withRevisionOne(t, 1, func(t *testing.T, c *cluster) {
		c.produce(0, 130)
		c.await("n1", 130)
		c.beginRebuild("id, type: int64", "id, type: int8")
		c.awaitRebuild("n1", "2 of 130 rows do not convert", "row (tenant=2, id=128): column id: got 128, want int8")

		_, release := c.holdRebuild("rebuild.write", anyPass, c.beginNewLayout)
		c.produceValues(eventText(99, 5, "collides"))
		c.await("n1", 131)
		release()
		c.awaitRebuild("n1", "1 of 131 rows collide", "(tenant=99, id=5)", "both become (id=5)")
		c.awaitStatusText(true, "rows collide with another under the new primary key (nyala")
		wantRemote(t, c.callNode("n1", http.MethodDelete, "/api/v1/tables/event/rebuild", nil, nil), "no_rebuild", "table event ")

		_, release = c.holdRebuild("rebuild.advance", finalPass, func() { c.beginRebuild("buckets: 2", "buckets: 1") })
		if err := c.callNode("n1", http.MethodDelete, "/api/v1/tables/events/rebuild", nil, &struct{}{}); err != nil {
			t.Error(err)
		}
		release()
		c.produce(130, 140)
		c.await("n1", 141)
		if view := c.nodes["n1"].catalog.Snapshot(); len(view.Tables) != 4 || view.Definition.Newest().Number != 1 {
			t.Errorf("got %d tables and revision %d", len(view.Tables), view.Definition.Newest().Number)
		}
		c.wantExact("n1", "events", 141)
	})
}

// The new key is a column that updates change, so a pass must delete rows. The first leader is cut
// off before a write. The next one loses power in the final pass.
func TestRebuildSurvivesItsLeaders(t *testing.T) {
	withRevisionOne(t, 3, func(t *testing.T, c *cluster) {
		c.send(0, eventText(1, 1, "a"), eventText(1, 2, "b"))
		c.await("n1", 2)
		first, late := c.holdRebuild("rebuild.write", anyPass, func() {
			c.beginRebuild("[tenant, id]", "[id, text]", "string, nullable: true", "string")
		})
		c.send(0, eventText(1, 1, "c"), eventText(1, 2, "d"))
		c.awaitRebuiltRows("n1", "events", "1|1|c", "1|2|d")
		second, release := c.holdRebuild("rebuild.advance", finalPass, func() { c.isolate(first, true) })
		c.isolate(first, false)
		late()
		c.isolate(second, true)
		release()
		c.kill(second, 0.5)
		c.send(0, eventText(1, 3, "e"))
		c.awaitRebuild(first)
		c.isolate(second, false)
		c.start(second)
		c.awaitRebuiltRows(second, "events", "1|1|c", "1|2|d", "1|3|e")
	})
}

func TestRebuildOutlastsTheHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 1, 1)
		c.config.Tables[0].History, c.flush.Age, c.entry = time.Minute, 5*time.Second, 16
		c.startAll()
		defer c.stopAll()
		c.awaitRevision(1)
		c.produce(0, 100)
		c.await("n1", 100)
		_, release := c.holdRebuild("rebuild.advance", func(p catalog.Pass) bool { return p.Next == 16 }, c.beginNewLayout)
		for i := range 15 { // the step stalls, and resumes within a tablet
			c.produce(0, 101+i)
			time.Sleep(10 * time.Second)
		}
		release()
		c.awaitRebuild("n1")
		c.await("n1", 115)
	})
}

// Replays and direct writes are deduplicated by ledgers, which a rebuild does not copy.
func TestRebuildKeepsWritesAndReplaysApplied(t *testing.T) {
	withRevisionOne(t, 1, func(t *testing.T, c *cluster) {
		const direct = `{"tenant":1,"id":1,"text":"direct","kafka_partition":9,"kafka_offset":9}`
		c.apply(replacing(rejecting(c.config, true).ShownDefinition()))
		c.produceExtra(1)
		c.awaitLetters("n1", 1)
		c.apply(replacing(c.config.ShownDefinition()))
		replayAll := func(want int64) {
			t.Helper()
			if got, err := c.replayOn("n1", replay.Request{}); err != nil || got.Replayed+got.Finished != want {
				t.Errorf("replay: got %+v, %v", got, err)
			}
		}
		replayAll(1)
		c.apply(adding(c.editedTable("name: events", renaming("events", "clicks"))))
		replayAll(0)
		c.wantExact("n1", "clicks", 1)
		c.apply(adding(c.editedTable("name: events", renaming("clicks", "events"))))
		c.post("n1", "source=s&sequence=1", direct)
		c.awaitRebuiltRows("n1", "events", "1|0|text 0", "1|1|direct")
		c.send(0, eventText(1, 0, "newer"), eventText(1, 1, "newer"))
		c.awaitRebuiltRows("n1", "events", "1|0|newer", "1|1|newer")

		_, release := c.holdRebuild("rebuild.advance", finalPass, c.beginNewLayout)
		if got := c.post("n1", "source=s&sequence=2", direct); got.Error.Code != "table_rebuilding" {
			t.Errorf("a direct write during the rebuild: got %+v", got)
		}
		if _, err := c.replayOn("n1", replay.Request{}); !strings.Contains(fmt.Sprint(err), "being rebuilt") {
			t.Errorf("a replay during the final pass: got %v", err)
		}
		release()
		c.awaitRebuild("n1")
		c.post("n1", "source=s&sequence=1", direct)
		replayAll(0)
		c.awaitRebuiltRows("n1", "events", "1|0|newer", "1|1|newer")
		c.post("n1", "source=s&sequence=2", direct)
		c.awaitRebuiltRows("n1", "events", "1|0|newer", "1|1|direct")
		if v, err := c.verify("n1", "events"); err != nil || v.result.Differences > 0 {
			t.Errorf("verify: got %+v, %v", v, err)
		}
	})
}

func TestExportFollowsRebuild(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 1, 1)
		export, err := configs.ParseStoredDefinition(c.editedTable() + "exports: [{table: events, to: /lake, every: 30s}]")
		if err != nil {
			t.Fatal(err)
		}
		c.config.Exports, c.shared = export.Exports, vfs.NewFaulty(vfs.NewMem())
		c.startAll()
		defer c.stopAll()
		c.produce(0, 100)
		c.await("n1", 100)
		c.awaitExport("n1", time.Now())
		c.beginNewLayout()
		c.awaitRebuild("n1")
		c.awaitExport("n1", time.Now())
		p, _ := exportplace.Open("/lake/events", exportplace.Options{FS: c.shared})
		snapshots, _ := exported.Snapshots(t.Context(), p)
		for _, s := range snapshots {
			if s.Summary["total-records"] == "200" {
				t.Errorf("export %d has every row twice", s.Sequence)
			}
		}
		c.wantExported("n1", 25)
	})
}

// A node that has not learned of the swap could still read the old table's tablets.
func TestReadDuringRebuildAsksTheCatalog(t *testing.T) {
	withRevisionOne(t, 1, func(t *testing.T, c *cluster) {
		_, release := c.holdRebuild("rebuild.advance", finalPass, c.beginNewLayout)
		defer release()
		time.Sleep(time.Millisecond)
		if _, at := c.count("n1", 0); int64(c.nodes["n1"].catalog.Clock()) < at {
			t.Error("the read did not pass through the catalog's log")
		}
	})
}

func TestRebuildFinishesAnInterruptedReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 1, 1)
		c.config = rejecting(c.config, true)
		c.replays = replay.Breaks{Letters: 1, After: func(_ context.Context, step string) error {
			return map[string]error{"claimed": errInterrupted}[step]
		}}
		c.startAll()
		defer c.stopAll()
		c.produceExtra(2)
		c.awaitRevision(1)
		c.awaitLetters("n1", 2)
		c.apply(replacing(rejecting(c.config, false).ShownDefinition()))
		if _, err := c.replayOn("n1", replay.Request{}); err == nil {
			t.Fatal("the replay was not interrupted")
		}
		_, release := c.holdRebuild("rebuild.advance", anyPass, c.beginNewLayout)
		if got, err := c.replayOn("n1", replay.Request{Dry: true}); !strings.Contains(fmt.Sprint(got.Refused), "table_rebuilding") {
			t.Errorf("got %+v, %v", got, err)
		}
		release()
		c.awaitRebuild("n1")
		c.await("n1", 1)
	})
}

func TestSeeksAroundARebuild(t *testing.T) {
	withRevisionOne(t, 1, func(t *testing.T, c *cluster) {
		c.sendIDs(0, 10)
		c.awaitRead("n1", 0, 10)
		c.seek(toOffset(0, 5))
		c.beginNewLayout()
		c.awaitRebuild("n1")
		if k, _ := c.nodes["n1"].catalog.Snapshot().Connector("app"); k.Desired != catalog.Paused {
			t.Error("the rebuild resumed a connector that it had not paused")
		}
		c.resumeTo(10)
		c.beginRebuild("buckets: 2", "buckets: 1")
		c.awaitRebuild("n1")
		c.sendIDs(10, 12)
		c.awaitRead("n1", 0, 12)
		c.seek(toOffset(0, 0))
		c.resumeTo(12)
		c.wantExact("n1", "events", 12)
	})
}

func TestRebuildStartsAgainWithoutItsHistory(t *testing.T) {
	withRevisionOne(t, 1, func(t *testing.T, c *cluster) {
		c.produce(0, 10)
		c.await("n1", 10)
		_, release := c.holdRebuild("rebuild.write", anyPass, c.beginNewLayout)
		r := c.nodes["n1"].catalog.Snapshot().Rebuild
		expired := r.Pass
		expired.At = 1
		if _, err := c.nodes["n1"].system.Commit(t.Context(), catalog.AdvanceRebuild{New: r.New, From: r.Pass, To: expired}); err != nil {
			t.Error(err)
		}
		release()
		c.awaitRebuild("n1")
		if c.await("n1", 10); c.eventsTable().ID != r.New+1 {
			t.Errorf("got table %d, want the second hidden one", c.eventsTable().ID)
		}
	})
}

// A revision is validated against the tables that exist. The leader may be about to create or alter
// one for the previous revision, so the stored definition can differ from its table.
func TestRebuildToTheStoredDefinition(t *testing.T) {
	withRevisionOne(t, 1, func(t *testing.T, c *cluster) {
		c.produce(0, 100)
		c.await("n1", 100)
		text := c.editedFile("[tenant, id]", "[id, tenant]").StoredDefinition()
		_, err := c.nodes["n1"].system.Commit(t.Context(), catalog.Revise{Online: true, Revision: catalog.Revision{Number: 2, Text: text}})
		c.must(err)
		c.awaitStatusText(false, "nyala config pull | nyala apply - --rebuild --yes")
		if p := c.progress("n1"); p.InForce {
			t.Errorf("got %+v, although the table has another key", p)
		}
		req := replacing(text)
		c.wantRejection(req, "--rebuild")
		req.Rebuild = true
		if plan, err := c.submit("n1", req); err != nil || !strings.Contains(fmt.Sprint(plan.Changes), "primary key [id tenant]") {
			t.Fatalf("got %+v, %v", plan, err)
		}
		c.awaitRebuild("n1")
		c.awaitRevision(3)
		c.produce(100, 200)
		c.await("n1", 200)
		c.awaitHealthy("n1")
		if plan, err := c.submit("n1", req); err != nil || plan.Rebuild != "" || len(plan.Changes) > 0 {
			t.Errorf("got %+v, %v, want no second rebuild", plan, err)
		}
	})
}
