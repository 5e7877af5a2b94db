//go:build external

package postgres

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/internal/wait"
	"nyala/test/internal/rig"
	"nyala/tools/broker"
)

var refreshFor = flag.Duration("dashboard.for", time.Minute, "how long twenty connections refresh their dashboard")

const viewsTable = `tables:
  - name: views
    columns: [{name: id, type: int64}, {name: time, type: timestamp}, {name: page, type: int64}, {name: visitor, type: int64}]
    primary_key: [id]
    hash: {columns: [id], buckets: 3}
connectors:
  - {name: views, edition: 2, topics: [views], table: views}
`

// A view's columns follow from its id, so the result of a panel follows from the number of views.
const firstViewTime = 1_790_000_000

func pageOf(id int64) int64    { return id * id % 11 }
func visitorOf(id int64) int64 { return id % 997 }

// panel is a query of the views below the id $1. It returns a sum for each group.
type panel struct {
	sql  string
	term func(id int64) (group, value int64)
}

var panels = []panel{
	{"select page, count(*) from views where id < $1 group by 1", func(id int64) (int64, int64) { return pageOf(id), 1 }},
	{"select extract(epoch from date_trunc('hour', time))::bigint, sum(visitor) from views where id < $1 group by 1",
		func(id int64) (int64, int64) { return (firstViewTime + id) / 3600 * 3600, visitorOf(id) }},
	{"select visitor, sum(distinct id) from views where id < $1 group by 1", // only DuckDB runs this one
		func(id int64) (int64, int64) { return visitorOf(id), id }},
}

func (p panel) check(ctx context.Context, c *client, views int64) error {
	missing := map[int64]int64{}
	for id := range views {
		group, value := p.term(id)
		missing[group] += value
	}
	var group, value int64
	rows, _ := c.Query(ctx, p.sql, views) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&group, &value}, func() error {
		want, ok := missing[group]
		delete(missing, group)
		return rig.Expect(ok && value == want, "wrong result: group %d: got %d, want %d", group, value, want)
	})
	return rig.Expect(err == nil && len(missing) == 0, "%s with %d: %v, %d groups missing", p.sql, views, err, len(missing))
}

// produceViews writes 500 new views a second, and 100 old ones again.
func produceViews(ctx context.Context, producer *kgo.Client) {
	produce := func(id int64) {
		record := fmt.Appendf(nil, `{"id":%d,"time":%q,"page":%d,"visitor":%d}`,
			id, time.Unix(firstViewTime+id, 0).UTC().Format(time.RFC3339), pageOf(id), visitorOf(id))
		producer.Produce(ctx, &kgo.Record{Topic: "views", Key: fmt.Append(nil, id), Value: record}, nil)
	}
	for id := int64(0); id%50 != 0 || wait.Sleep(ctx, 100*time.Millisecond); id++ {
		produce(id)
		if id%5 == 0 {
			produce(id * id % 1_000_003 % (id + 1))
		}
	}
}

// followViews raises stored to a number of views that a scan had found two seconds earlier. Each later statement must see them.
func followViews(ctx context.Context, node *rig.Node, stored *atomic.Int64) {
	for ctx.Err() == nil {
		next := stored.Load() + 1500
		count, _ := node.Run(ctx, "scan", "views", "--count", "--where", fmt.Sprint("id < ", next))
		if wait.Sleep(ctx, 2*time.Second) && strings.TrimSpace(string(count)) == fmt.Sprint(next) {
			stored.Store(next)
		}
	}
}

func TestDashboardsSurviveTheLossOfTheirNode(t *testing.T) {
	kafka := rig.FakeKafka(t, broker.Options{Topics: []string{"views"}, Partitions: 3}).Addresses()[0]
	cluster := startSecured(t, rig.Options{Nodes: 3, Kafka: kafka, Definition: viewsTable})
	g, producer := startGateway(t, cluster, "--concurrency", "2", "--timeout", "1m"), rig.KafkaClient(t, kafka)
	token, _ := g.newToken("dashboard", "read:views")
	ctx, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	var stored, results atomic.Int64
	all.Go(func() { produceViews(ctx, producer) })
	all.Go(func() { followViews(ctx, cluster.Nodes[2], &stored) })
	for i := range 20 {
		c := connect(t, []string{g.url(), g.urlWith(token)}[i%2])
		all.Go(func() {
			for turn := i; wait.Sleep(ctx, time.Second); turn++ {
				if err := panels[turn%len(panels)].check(t.Context(), c, stored.Load()); err != nil {
					t.Error(err)
					return
				}
				results.Add(1)
			}
		})
	}

	first, engines := cluster.Nodes[0], []int{} // the gateway prefers the first node
	steps := []func(){
		func() { cluster.Kill(t, first) }, func() { cluster.Start(t, first) }, first.Freeze, first.Thaw,
		func() { rig.Check(t, first.Stop()) }, func() { cluster.Start(t, first) }, stop,
	}
	for _, step := range steps {
		before := results.Load()
		for end := time.Now().Add(*refreshFor / time.Duration(len(steps))); time.Now().Before(end); wait.Sleep(ctx, time.Second) {
			engines = append(engines, g.engines()...)
		}
		g.Await(t, time.Minute, func() error { return rig.Expect(results.Load() > before+20, "the dashboards are stuck") })
		step()
	}
	all.Wait()
	if left := g.engines(); len(left) > 6 || stored.Load() == 0 {
		t.Errorf("got the engines %v and %d views, want at most six, and some views", left, stored.Load())
	}
	slices.Sort(engines)
	t.Logf("%d results, up to %d views, %d engines in turn, %.0f MB in the gateway",
		results.Load(), stored.Load(), len(slices.Compact(slices.Clone(engines))), g.metric("process_resident_memory_bytes")/1e6)
	engines = append(engines, g.engines()...)
	rig.Check(t, g.Stop(time.Minute))
	awaitEnded(t, engines)
}

func TestResultFailsWithTheLastNode(t *testing.T) {
	g := startGateway(t, startCluster(t, twoTables), "--max-spool", "0") // so that the engine waits for the client
	var csv strings.Builder
	for id := range 400_000 {
		fmt.Fprintf(&csv, "%d,%x\n", id, id*id*id)
	}
	g.load("events", "events.csv", "id,a\n"+csv.String())
	c, node := connect(t, g.url()), g.cluster.Nodes[0]
	const sql = "select md5(i::text) from range(2000000) t(i) union all select a from events"
	rows := c.PgConn().ExecParams(t.Context(), sql, nil, nil, nil, nil)
	rows.NextRow()
	g.cluster.Kill(t, node)
	if tag, err := rows.Close(); !isError(err, "57P03", "unavailable") {
		t.Errorf("got %v, %v, want an error about the cluster", tag, err)
	}
	if reason, _ := g.get("/ready"); !strings.Contains(reason, node.HTTP) {
		t.Errorf("GET /ready: got %q, want the node's address", reason)
	}
	g.cluster.Start(t, node)
	c.await("select count(*) from events", "400000")
	g.Await(t, time.Minute, g.ready)
}

// Each request for a file fails in turn. The statement starts again, and neither hangs nor misses a row.
func TestStatementRestartsWhenAFileIsGone(t *testing.T) {
	cluster := startCluster(t, twoTables)
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: cluster.Any().HTTP})
	var untilGone, goneFor atomic.Int64
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		port := rig.Must(strconv.ParseInt((&url.URL{Host: r.Host}).Port(), 10, 64)) // identifies the engine
		isFile := strings.HasPrefix(r.URL.Path, "/nyala-")
		if isFile && untilGone.Add(-1) == 0 {
			goneFor.Store(port)
		}
		if isFile && goneFor.Load() == port {
			http.NotFound(w, r)
			return
		}
		node.ServeHTTP(w, r)
	}))
	defer front.Close()
	g := startGateway(t, cluster, "--server", front.URL, "--timeout", "20s")
	g.load("events", "events.csv", "id,a\n1,one\n2,two\n")
	cluster.Nyala(t, "tablet", "flush", "events")
	cluster.Nyala(t, "delete", "events", "--where", "id = 2", "--yes")
	c := connect(t, g.url())
	c.await("select a from events", "one")
	for request := int64(1); untilGone.Load() <= 0 && !t.Failed(); request++ {
		for _, pid := range g.engines() { // with their caches
			syscall.Kill(pid, syscall.SIGKILL)
		}
		g.awaitMetric("nyala_sql_engines", 0)
		untilGone.Store(request)
		c.want("select a from events", "one")
	}
	if goneFor.Load() == 0 {
		t.Error("no request has failed")
	}
}
