package read_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/web"
)

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %s", err, text)
	}
}

func TestScanReturnsMessagesOrNamesTheError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := keyedCluster(t, 1, `columns: [{name: id, type: int64}, {name: tags, type: list<string>}], primary_key: [id]`)
		defer c.StopAll()
		c.PostUntilAnswered("n1", "", `{"id":1,"tags":["a"]} {"id":2,"tags":[]}`)
		first, err := c.Scan("n1", "events", api.ScanRequest{Resume: api.CursorStart})
		c.Must(err)
		token := first.Tokens[0].Text
		for _, k := range []struct{ body, want string }{
			{`{"columns":["size(tags)"],"where":["id=1"]}`, `"name":"size(tags)","type":"int64"`},
			{"\ufeff" + `{"where":["id=1"]}`, `{"rows":[{"id":1,"tags":["a"]}]}` + "\n" + `{"end":{"rows":1}}` + "\n"},
			{`{"count":true}`, `{"rows":[{"count":2}]}`},
			{`{"aggregate":["max(id)"]}`, `{"rows":[{"max(id)":2}]}`},
			{`{"order":"key","limit":1,"cursor":"start"}`, `{"end":{"rows":1,"cursor":"`},
			{`{"format":"arrow"}`, "\x00\x00\x00\x00" + `{"end":{"rows":2}}`},
			{``, "not one JSON object"},
			{`{} {}`, "not one JSON object"},
			{"{\"where\":[\"id=\xff\"]}", "in UTF-8"},
			{`{"wher":["id=1"]}`, "unknown field"},
			{`{"where":"id=1"}`, "want a body such as"},
			{`{"where":["id=1"],"Where":[]}`, "twice"},
			{`{"where":[" "]}`, "empty condition"},
			{`{"order":"id"}`, "want key or key_desc"},
			{`{"format":"csv"}`, "want json or arrow"},
			{`{"limit":9223372036854775808}`, "below 2^63"},
			{`{"count":true,"limit":1}`, "cannot be combined with limit"},
			{`{"after":"app:0:-1"}`, "without negative numbers"},
			{`{"after":"app"}`, "topic:partition:offset"},
			{`{"order":"key","cursor":null}`, "is empty"},
			{`{"resume":""}`, "is empty"},
			{`{"resume":"start","count":true}`, "resume cannot be combined"},
			{`{"resume":"` + token[1:] + `"}`, "resume is damaged"},
			{`{"resume":"` + token + `","where":["id=1"]}`, "belongs to another request"},
			{`{"order":"key","cursor":"` + token + `"}`, "bad_request"},
			{`{"where":["` + strings.Repeat(" ", api.ScanBytesMax) + `"]}`, "too_large"},
		} {
			got := c.Serve(t.Context(), "n1", http.MethodPost, "/api/v1/tables/events/scan", k.body).Body.String()
			if !strings.Contains(got, k.want) {
				t.Errorf("%.100s: got %q, want %q", k.body, got, k.want)
			}
		}
	})
}

// The scan has begun its response when it finds that a tablet's only node has left.
func TestSlowScanSendsHeartbeatsAndThenItsError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := keyedCluster(t, 3, `columns: [{name: id, type: int64}], primary_key: [id], hash: {buckets: 6}`)
		defer c.StopAll()
		c.PostUntilAnswered("n1", "", `{"id":1} {"id":2} {"id":3} {"id":4} {"id":5} {"id":6} {"id":7} {"id":8}`)
		last, _ := c.Nodes["n1"].Catalog.Snapshot().Tablet(slices.Max(c.EventsTable().Partitions[0].Tablets))
		owner := last.Replicas[0].Node
		other := slices.DeleteFunc(c.IDs(), func(id string) bool { return id == owner })[0]
		c.AwaitHealthy(other)
		delay := sync.OnceFunc(func() {
			time.Sleep(time.Second)
			c.Kill(owner, 1)
		})
		c.Nodes[other].Reader.Scanned = func(int) { delay() }
		q := api.ScanRequest{Resume: api.CursorStart}
		first, err := c.Scan(other, "events", q)
		if failure, ok := errors.AsType[*web.Error](err); !ok || failure.Status < 500 || first.Heartbeats == 0 {
			t.Fatalf("got %+v and %v, want heartbeats and an error that clients retry", first, err)
		}
		c.Start(owner)
		c.AwaitHealthy(owner)
		q.Resume = first.Tokens[len(first.Tokens)-1].Text
		rest, err := c.Scan(owner, "events", q)
		c.Must(err)
		if all := slices.Sorted(slices.Values(append(first.Rows, rest.Rows...))); len(all) != 8 || len(slices.Compact(all)) != 8 {
			t.Errorf("got %v and then %v, want each of 8 rows once", first.Rows, rest.Rows)
		}
	})
}

func TestManySlowScansRunAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := keyedCluster(t, 1, `columns: [{name: id, type: int64}], primary_key: [id], hash: {buckets: 2}`)
		defer c.StopAll()
		c.Stop("n1")
		c.Config.Node.MemoryBytes = 1 << 30
		c.Start("n1")
		c.PostUntilAnswered("n1", "", `{"id":1}`)
		reader, proceed := c.Nodes["n1"].Reader, make(chan struct{})
		reader.Scanned = func(int) { <-proceed }
		var scans sync.WaitGroup
		var busy atomic.Int64
		for i := range 60 {
			scans.Go(func() {
				_, err := c.Scan("n1", "events", api.ScanRequest{Resume: api.CursorStart, Order: []string{"", "key"}[i%2]})
				if err != nil {
					busy.Add(1)
					wantError(t, err, "raise node.memory")
				}
			})
			time.Sleep(20 * time.Millisecond)
		}
		time.Sleep(12 * time.Second) // less than the clients' timeout
		if n := busy.Load(); n == 0 || n > 45 {
			t.Errorf("%d of 60 scans were rejected, want 1 to 45", n)
		}
		close(proceed)
		scans.Wait()
	})
}

// Another node gets the condition in a URL, which is three times as long.
func TestLongestConditionReachesOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := keyedCluster(t, 2, `columns: [{name: id, type: int64}, {name: s, type: string}], primary_key: [id], hash: {buckets: 2}`)
		defer c.StopAll()
		c.PostUntilAnswered("n1", "", `{"id":1,"s":"a"}`)
		long := strings.Repeat("€", api.ScanBytesMax/3-100)
		for _, id := range c.IDs() {
			got, err := c.Scan(id, "events", api.ScanRequest{Where: []string{"s < '" + long + "'"}})
			if err != nil || len(got.Rows) != 1 {
				t.Errorf("%s: got %v, %.300v", id, got.Rows, err)
			}
		}
	})
}

func TestClientsNoticeChangedColumns(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		define := func(columns, more string) {
			const table = "tables: [{name: t, primary_key: [id], columns: [{name: id, type: int64}, %s]%s}]"
			c.Apply(clustertest.Adding(fmt.Sprintf(table, columns, more)))
		}
		want := func(route, body, text string) {
			t.Helper()
			got := c.Serve(t.Context(), "n1", http.MethodPost, "/api/v1/tables/t/"+route, body).Body.String()
			if !strings.Contains(got, text) {
				t.Errorf("%s: got %q, want %s", route, got, text)
			}
		}
		const v, w, key = "{name: v, type: int32, nullable: true}", "{name: w, type: int32, nullable: true}", `{"keys":[{"id":1}]}`
		define(v, "")
		old := "schema=" + c.SchemaTag("n1", "t")
		want("rows?"+old, `{"id":1,"v":1}`, `"rows": 1`)
		want("get?"+old, `{"keys":[{"id":1}],"columns":["V"]}`, `"name":"v","type":"int32","nullable":true}],"rows":[{"v":1}]}`)
		want("get?after=app:0:-1&"+old, key, "without negative numbers")
		c.InterruptWrite(t.Context(), "n1", "/api/v1/tables/t/rows?source=s&sequence=1&"+old, `{"id":2}`)
		resumer := func(q api.ScanRequest) func() error {
			q.Resume = api.CursorStart
			all, err := c.Scan("n1", "t", q)
			c.Must(err)
			return func() error { return c.CheckResumes("n1", "t", q, all, all.Tokens[0]) }
		}
		plain, filtered := resumer(api.ScanRequest{}), resumer(api.ScanRequest{Columns: []string{"id"}, Where: []string{"v = 1"}})

		define(v+", "+w, "")
		want("rows?"+old, `{"id":1,"v":2}`, "schema_changed")
		want("get?"+old, key, "schema_changed")
		want("rows?source=s&sequence=1&"+old, `{"id":2}`, `"rows": 1`)
		want("get?schema="+c.SchemaTag("n1", "t"), key, `{"rows":[{"id":1,"v":1,"w":null}]}`)
		c.Must(errors.Join(plain(), filtered()))

		c.InterruptWrite(t.Context(), "n1", "/api/v1/tables/t/rows?source=s&sequence=2", `{"id":3,"v":3}`)
		define(w, ", dropped_columns: [v]")
		want("rows?source=s&sequence=2&"+old, `{"id":3,"v":3}`, "may be partly written")
		wantError(t, plain(), "stale")
		define(w+", "+v, "")
		wantError(t, filtered(), "stale")

		c.Must(c.CallNode("n1", http.MethodDelete, "/api/v1/tables/t", nil, nil))
		define("{name: v, type: string, nullable: true}", "") // it has the first table's schema version
		want("rows?"+old, `{"id":1,"v":2}`, "schema_changed")
		if plain() == nil {
			t.Error("the scan continues in another table")
		}
	})
}

func TestAfterWaitsForTheConnectorsOfItsTable(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.Apply(clustertest.Adding(`{tables: [{name: ids, columns: [{name: id, type: int64}], primary_key: [id]}],
  connectors: [{name: ids, topics: [app], table: ids}]}`))
		c.Send(0, `{"tenant":1,"id":0}`)
		c.Await("n1", 1)
		c.SetDesired(catalog.Paused)
		c.Send(0, `{"tenant":1,"id":1}`)
		q := api.ScanRequest{After: "app:0:1"}
		wantBoth := func(table string) {
			if got, err := c.Scan("n1", table, q); err != nil || len(got.Rows) != 2 {
				t.Errorf("%s: got %v, %v", table, got.Rows, err)
			}
		}
		wantBoth("ids")
		_, err := c.Scan("n1", "events", api.ScanRequest{After: q.After, Timeout: "100ms"})
		wantError(t, err, "not_in_yet")
		c.SetDesired(catalog.Running)
		wantBoth("events")
	})
}
