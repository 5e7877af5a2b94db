package routes_test

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/status"
	"nyala/internal/release"
	"nyala/store"
)

func TestClusterMetricsFollowTheStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.Config.Connectors[0].OnBadRecord = "fail"
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 100)
		c.Await("n1", 100)
		for id := range c.Nodes {
			text := c.AwaitMetrics(id, "cluster_healthy 1", `cluster_table_rows{table="events"} 100`, `cluster_node_up{node="n3"} 1`,
				`cluster_tablets_without_leader{table="events"} 0`, `cluster_connector_state{connector="app",state="running"} 1`,
				`cluster_partitions{connector="app",state="running"} 4`, `build_info{node="`+id+`",version="`+release.Version()+`"} 1`)
			if strings.Contains(text, "partition_stopped") || strings.Contains(text, `table_bytes{table="events"} 0`) {
				t.Errorf("node %s reports a stopped partition, or an empty table:\n%s", id, text)
			}
		}

		c.ProduceValues("not JSON")
		c.AwaitMetrics("n2", "cluster_healthy 0", `cluster_partition_stopped{connector="app",partition="0",state="failed",topic="app"} 1`,
			`cluster_connector_state{connector="app",state="failed"} 1`, `cluster_connector_state{connector="app",state="running"} 0`,
			`cluster_partitions{connector="app",state="running"} 3`)

		c.Kill("n2", 1)
		c.Kill("n3", 1)
		c.AwaitMetrics("n1", "cluster_severity 2", `cluster_node_up{node="n1"} 1`, `cluster_node_up{node="n3"} 0`,
			`cluster_tablets_without_leader{table="nyala.gaps"} 1`, `cluster_table_rows{table="events"} 100`)
	})
}

// A node whose IP address was taken over by another is down, although its http address responds.
func TestAnotherNodeAtAnAddressIsNotThatNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.Kill("n3", 1)
		l := c.Net.Host("n3:7481").Listen()
		server := &http.Server{Handler: c.Nodes["n2"].Routes.Users()}
		go server.Serve(l)
		defer server.Close()
		s := c.Nodes["n1"].Cluster.Status(t.Context())
		if n := s.Nodes[2]; s.Healthy || n.ID != "n3" || n.State != api.StateDown || !strings.Contains(n.Reason, "node n2 answers") {
			t.Errorf("got healthy %t and %+v, want n3 down", s.Healthy, n)
		}
	})
}

func TestDebugRoutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 1)
		const secret = "0123456789abcdef"
		c.CallConnect(`PATCH /connectors/app/config {"hash_columns": "text", "hash_secret": "`+secret+`"}`).Want(200, "***")
		c.AwaitRevision(2)
		get := func(path string) clustertest.Response { return c.RequestAs(c.Security.Admin, "GET /debug/"+path) }
		text := get("config").Want(200, "hash_secret").Want(200, "tokens_file").Text
		if strings.Contains(text, secret) {
			t.Errorf("the configuration shows the secret:\n%s", text)
		}
		get("pprof/").Want(200, `"heap"`)
		get("pprof/goroutine?debug=2").Want(200, "(*Node).saveCatalog")
		get("pprof/heap?gc=1").Want(200, "\x1f\x8b")
		get("pprof/cmdline").Want(404, "no profile")
		get("pprof/mutex").Want(404, "no profile")
		get("pprof/heap?seconds=5").Want(400, "no parameter")
		get("pprof/goroutine?debug=3").Want(400, "from 0 to 2")
		get("pprof/profile?seconds=301").Want(400, "from 1 to 300")
	})
}

// The scrapes of a large cluster share the queries of the catalog's leader. That hides no failure for
// long: of a table, of one link, or of that leader.
func TestScrapesShareQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 6, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		synctest.Wait()
		var queries atomic.Int64
		for _, n := range c.Nodes {
			own := n.Cluster.Own
			n.Cluster.Own = func(describe func(*store.Tablet) store.Status) api.Local { queries.Add(1); return own(describe) }
		}
		want := func(node string, lines ...string) {
			t.Helper()
			text := c.Request(node, http.MethodGet, "/metrics").Body.String()
			for _, line := range lines {
				if !strings.Contains(text, "\nnyala_cluster_"+line+"\n") {
					t.Fatalf("the scrape of %s lacks %s", node, line)
				}
			}
		}
		for _, id := range c.IDs() {
			want(id, "healthy 1", `node_up{node="n6"} 1`, `table_rows{table="events"} 0`)
		}
		if n := queries.Load(); n > 2 { // the leader may also measure the load
			t.Errorf("six scrapes queried all nodes %d times", n)
		}
		c.Produce(0, 10)
		c.Await("n1", 10)
		time.Sleep(status.GaugesAgeMax)
		want("n1", `table_rows{table="events"} 10`)

		leader, _ := c.Nodes["n1"].System.Member().Leader()
		others := slices.DeleteFunc(c.IDs(), func(id string) bool { return id == leader })
		from, to := others[len(others)-1], others[len(others)-2]
		for _, link := range clustertest.Links(from, to) {
			c.Net.Partition(link[0], link[1])
		}
		time.Sleep(15 * time.Second)                        // the bound for a broken link in docs/internals/replication.md
		want(from, "healthy 0", `node_up{node="`+to+`"} 1`) // the link is broken, not the node

		c.Isolate(leader, true)
		want(others[0], "healthy 0", `node_up{node="`+leader+`"} 0`)
		time.Sleep(status.GaugesAgeMax)
		want(leader, "healthy 0", `node_up{node="`+others[0]+`"} 0`)
	})
}

func TestDroppedTableLeavesNoSeries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.AllowVault()
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 100)
		c.AwaitHealthy("n1")
		c.Apply(clustertest.Adding(clustertest.SecondTable + "exports: [{table: second, to: /lake/second, every: 1m}]\n"))
		c.AwaitRestored("second", "id", 100)
		c.AwaitExport("n1", time.Now())
		scrape := func() string { return c.Request("n1", http.MethodGet, "/metrics").Body.String() }
		if text := scrape(); !strings.Contains(text, `freshness_seconds_count{connector="second"}`) {
			t.Fatalf("the connector has no series:\n%s", text)
		}

		c.Apply(clustertest.Replacing(c.Config.StoredDefinition()))
		c.Must(c.CallNode("n1", http.MethodDelete, "/api/v1/tables/second", nil, new(api.DroppedTable)))
		time.Sleep(5 * time.Second)
		text := scrape()
		for line := range strings.Lines(text) {
			if strings.Contains(line, `"second"`) {
				t.Errorf("a series stays: %s", line)
			}
		}
		if !strings.Contains(text, `freshness_seconds_count{connector="app"}`) {
			t.Error("the other connector has lost its series")
		}
	})
}
