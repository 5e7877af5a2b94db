package connector

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/ingest/decode"
	"nyala/store/vfs"
)

// secondTable reads the topic of clusterConfig once more.
const secondTable = `
tables: [{name: second, columns: [{name: id, type: int64}], primary_key: [id], hash: {buckets: 1}}]
connectors: [{name: second, topics: [app], table: second}]
`

// callNode sends a request to a node's http address.
func (c *cluster) callNode(id, method, path string, body, out any) error {
	ctx, cancel := context.WithTimeout(context.Background(), 25*time.Second)
	defer cancel()
	client := c.asAdmin(id, true)
	res, err := client.Do(ctx, method, path, nil, body)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if out == nil {
		return nil
	}
	return json.NewDecoder(res.Body).Decode(out)
}

func (c *cluster) submit(id string, req api.ApplyRequest) (plan api.Plan, err error) {
	err = c.callNode(id, http.MethodPost, "/api/v1/definition", req, &plan)
	return plan, err
}

func replacing(text string) api.ApplyRequest {
	return api.ApplyRequest{Submission: configs.Submission{Text: text}}
}

func adding(text string) api.ApplyRequest {
	return api.ApplyRequest{Submission: configs.Submission{Text: text, Add: true}}
}

// apply applies a change through n1, and waits until it is in force.
func (c *cluster) apply(req api.ApplyRequest) api.Plan {
	c.t.Helper()
	plan, err := c.submit("n1", req)
	if err != nil || !plan.Applied {
		c.t.Fatalf("got %+v, %v", plan, err)
	}
	c.awaitRevision(plan.Revision)
	return plan
}

func (c *cluster) awaitRevision(revision uint64) {
	c.t.Helper()
	var p api.RevisionProgress
	for range 300 {
		if c.callNode("n1", http.MethodGet, "/api/v1/definition/progress", nil, &p) == nil && p.InForce && p.Revision == revision {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.t.Fatalf("got %+v, want revision %d in force", p, revision)
}

// awaitStatusText waits until the status of n1 has a health, and a reason or note with a text.
func (c *cluster) awaitStatusText(healthy bool, text string) {
	c.t.Helper()
	var s api.Status
	for range 200 {
		if s = c.nodes["n1"].status(c.t.Context()); s.Healthy == healthy && strings.Contains(fmt.Sprint(s.Reasons, s.Warnings), text) {
			return
		}
		time.Sleep(300 * time.Millisecond)
	}
	c.t.Fatalf("got %q and %q, want healthy %v with %q", s.Reasons, s.Warnings, healthy, text)
}

// editedFile returns the first file with pairs of old and new text replaced in its definition.
func (c *cluster) editedFile(pairs ...string) *configs.Config {
	c.t.Helper()
	d, err := configs.ParseStoredDefinition(strings.NewReplacer(pairs...).Replace(c.config.StoredDefinition()))
	if err != nil {
		c.t.Fatal(err)
	}
	return c.config.WithDefinition(d)
}

func (c *cluster) reload(file *configs.Config, ids ...string) {
	c.t.Helper()
	for _, id := range ids {
		if err := c.nodes[id].Reload(func() (*configs.Config, error) { return file, nil }); err != nil {
			c.t.Fatal(err)
		}
	}
	time.Sleep(3 * time.Second) // for the leader to act on it, if it will
}

func wantRemote(t *testing.T, err error, code, text string) {
	t.Helper()
	if remote, ok := errors.AsType[*api.RemoteError](err); !ok || remote.Code != code || !strings.Contains(remote.Message, text) {
		t.Errorf("got %v, want %s: %s", err, code, text)
	}
}

// withRevisionOne runs a test on a cluster whose files have become its first revision.
func withRevisionOne(t *testing.T, nodes int, test func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, nodes, nodes, 1, clusterConfig+"node: {destinations: [/out, s3://bucket]}",
			kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(4, "app", "idle"))
		c.startAll()
		defer c.stopAll()
		c.awaitRevision(1)
		test(t, c)
	})
}

func TestApplyStartsAndStopsConnectors(t *testing.T) {
	withRevisionOne(t, 3, func(t *testing.T, c *cluster) {
		c.produce(0, 100)
		c.await("n1", 100)
		first := c.nodes["n2"].connectors.all()["app"]
		c.apply(adding(secondTable))
		if c.nodes["n2"].connectors.all()["app"] != first {
			t.Error("a new connector restarted another")
		}
		if err := c.nodes["n3"].catalog.Save(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.kill("n3", 1)
		for range 400 { // entries that n3 must apply before it learns of the next revision
			if _, err := c.nodes["n1"].system.Latest(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if plan := c.apply(replacing(secondTable)); !strings.Contains(fmt.Sprint(plan.Warnings), "table events is left out") {
			t.Errorf("got %+v", plan)
		}
		c.produce(100, 200)
		c.start("n3") // its file and its catalog still have the connector, and its log is slow to catch up
		c.disks["n3"].add(vfs.Rule{Op: vfs.OpSync, Delay: 200 * time.Millisecond})
		for range 200 {
			if time.Sleep(50 * time.Millisecond); c.nodes["n3"].connectors.all()["app"] != nil {
				t.Error("n3 runs the removed connector")
				break
			}
		}
		c.disks["n3"].heal()
		c.awaitStatusText(true, "its connector app is not in the definition")
		c.await("n3", 100)
		c.apply(adding(c.config.ShownDefinition()))
		c.await("n3", 200)
		c.awaitHealthy("n1")
		c.wantExact("n2", "events", 200)
		c.wantExact("n3", "second", 200)
	})
}

func TestNodeWithoutDefinitionRunsTheCatalogs(t *testing.T) {
	withRevisionOne(t, 1, func(t *testing.T, c *cluster) {
		c.kill("n1", 1)
		c.given["n1"] = c.config.WithDefinition(&configs.Config{})
		c.start("n1")
		c.produce(0, 100)
		c.await("n1", 100)
		c.reload(c.config.WithoutTable("events"), "n1") // tables: []
		c.awaitStatusText(true, "table events gets no rows")
	})
}

// A node that is cut off from the catalog delays the new settings.
func TestNewTopicWaitsForItsSettings(t *testing.T) {
	withRevisionOne(t, 3, func(t *testing.T, c *cluster) {
		c.apply(replacing(c.editedFile("[app]", "[idle]").ShownDefinition()))
		c.produceValues(`{"customer":1,"id":1}`, `{"customer":1,"id":2}`, `{"customer":1,"id":3}`, `{"customer":1,"id":4}`)
		c.net.Isolate("n3:7401")
		time.Sleep(15 * time.Second)
		for _, id := range []string{"n1", "n2"} { // n3 counts as down until the idle connections to its peer port have failed
			for try := 0; try < 20 && c.nodes[id].cluster.Nodes(t.Context()).Said["n3"].Node.State == api.StateDown; try++ {
				time.Sleep(100 * time.Millisecond)
			}
		}
		if _, err := c.submit("n1", replacing(c.editedFile("fields: {}", "fields: {tenant: customer}").ShownDefinition())); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Second)
		c.awaitStatusText(false, "revision 3 is not in force yet: waiting for connector app")
		c.net.Rejoin("n3:7401")
		c.await("n1", 4)
	})
}

func TestCorrectedSettingsRetryAStoppedPartition(t *testing.T) {
	withRevisionOne(t, 1, func(t *testing.T, c *cluster) {
		strict := c.editedFile("on_bad_record: dead_letter", "on_bad_record: fail").ShownDefinition()
		c.apply(replacing(strict))
		c.produceValues(`{"customer":1,"id":1}`)
		c.awaitStatusText(false, "tenant")
		c.apply(replacing(strings.Replace(strict, "fields: {}", "fields: {tenant: customer}", 1)))
		c.await("n1", 1)
	})
}

func TestRestartedConnectorReadsARecreatedTopic(t *testing.T) {
	withRevisionOne(t, 3, func(t *testing.T, c *cluster) {
		c.awaitHealthy("n1")
		time.Sleep(10 * time.Second)
		client, err := kgo.NewClient(kgo.SeedBrokers(c.broker.ListenAddrs()...), kgo.Dialer(c.kafka.DialContext))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		_, err = kadm.NewClient(client).DeleteTopic(t.Context(), "app")
		if _, again := kadm.NewClient(client).CreateTopic(t.Context(), 4, 1, nil, "app"); errors.Join(err, again) != nil {
			t.Fatal(err, again)
		}
		c.produce(0, 100)
		c.awaitStatusText(false, "nyala connector restart")
		wantRemote(t, c.callNode("n2", http.MethodPost, "/api/v1/connectors/ap/restart", nil, nil), "connector_not_found", "connector list")
		if err := c.callNode("n2", http.MethodPost, "/api/v1/connectors/app/restart", nil, nil); err != nil {
			t.Fatal(err)
		}
		c.await("n1", 100)
		c.awaitHealthy("n1")
	})
}

func TestConnectorsShareMemoryAgainAfterTheyDouble(t *testing.T) {
	withRevisionOne(t, 1, func(t *testing.T, c *cluster) {
		first := c.nodes["n1"].connectors.all()["app"]
		c.apply(adding("connectors: [{name: b, topics: [idle], table: events}, {name: c, topics: [idle], table: events}]"))
		if c.nodes["n1"].connectors.all()["app"] == first {
			t.Error("one of three connectors keeps the memory of all")
		}
	})
}

func TestApplyStartsAndStopsExports(t *testing.T) {
	withRevisionOne(t, 1, func(t *testing.T, c *cluster) {
		exported := func() int64 {
			time.Sleep(12 * time.Second)
			names, _ := c.disks["n1"].List("/out/a/events/metadata")
			return int64(len(names))
		}
		c.apply(adding("exports: [{table: events, to: /out/a, every: 1d}]"))
		daily := exported()
		c.produce(0, 10)
		c.apply(adding("exports: [{table: events, to: /out/a/, every: 10s}]"))
		if often := exported(); daily == 0 || often <= daily {
			t.Errorf("got %d files, and %d with the shorter interval", daily, often)
		}
		closed := *c.config
		closed.Destinations = nil
		c.reload(&closed, "n1")
		c.awaitStatusText(false, "it may not export to /out/a")
		last := exported()
		c.produce(10, 20)
		if now := exported(); now != last {
			t.Errorf("got %d files, and %d without the destination", last, now)
		}
		c.apply(replacing(c.config.ShownDefinition()))
		c.awaitHealthy("n1")
	})
}

func TestFilesNeverUndoAnOnlineChange(t *testing.T) {
	withRevisionOne(t, 3, func(t *testing.T, c *cluster) {
		all, edited := []string{"n1", "n2", "n3"}, c.editedFile("write: upsert", "write: insert")
		c.reload(edited, "n1", "n2")
		c.awaitStatusText(true, "waiting for n3")
		_, err := c.submit("n1", adding(secondTable))
		wantRemote(t, err, "files_differ", "copy the same file")
		c.reload(edited, "n3")
		c.awaitRevision(2)

		online := c.editedFile("write: upsert", "write: changes")
		c.apply(replacing(online.ShownDefinition()))
		c.reload(edited, all...)
		if s := c.awaitHealthy("n1"); s.Revision != 3 || s.Warnings != nil {
			t.Errorf("unchanged files: got revision %d, %q", s.Revision, s.Warnings)
		}
		c.reload(c.config, all...)
		c.awaitStatusText(true, "file of n1, n2, n3: the edited definition is not applied")
		c.awaitRevision(3)

		c.reload(online, all...) // the files catch up, and can be edited again
		leader := slices.IndexFunc(all, func(id string) bool { return c.nodes[id].system.Leads() })
		c.reload(c.config, all[leader])
		c.awaitStatusText(true, "takes effect once all nodes have it")
		c.awaitRevision(3)
		c.reload(c.config, all...)
		c.awaitRevision(4)
	})
}

// The files never agree completely. A node that then falls back to the revision must not revert what
// they did agree on.
func TestRejectedFileKeepsItsNodeReady(t *testing.T) {
	withRevisionOne(t, 3, func(t *testing.T, c *cluster) {
		c.reload(c.editedFile("write: upsert", "write: insert"), "n1", "n2")
		c.reload(c.editedFile("write: upsert", "write: insert", "range: fail", "range: skip"), "n3")
		for _, id := range []string{"n1", "n2", "n3"} {
			c.kill(id, 1)
			c.given[id] = c.editedFile("buckets: 2", "buckets: 4", "[app]", "[idle]")
		}
		c.startAll()
		c.produce(0, 100)
		c.await("n1", 100)
		time.Sleep(5 * time.Second)
		c.awaitStatusText(false, "is rejected: table events cannot change to buckets 4 (it has 2)")
		for id, n := range c.nodes {
			if k, _ := n.catalog.Snapshot().Connector("app"); n.local.NotReady() != "" || k.InForce().Version != 2 {
				t.Errorf("%s: not ready: %q; settings %+v", id, n.local.NotReady(), k.InForce())
			}
		}
	})
}

func TestRejectedApplyNamesTheLineAndChangesNothing(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(`"long"`), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("NYALA_TEST_TOPIC", "idle")
	withRevisionOne(t, 1, func(t *testing.T, c *cluster) {
		edit := func(from, to string) string { return strings.Replace(c.config.ShownDefinition(), from, to, 1) }
		const connector = "connectors: [{name: b, table: events, "
		for text, want := range map[string]string{
			"":                                 "got no tables, connectors, exports or backups",
			"kafka: {brokers: [b:1]}":          `text:1:1: "kafka" is not part of the definition`,
			edit("buckets: 2", "buckets: 4"):   "text:10:36: table events cannot change to buckets 4",
			edit("name: text", "name: body"):   "column text is missing; add it as nyala config pull shows it",
			edit("string", "json"):             "text:6:9: table events: column text cannot change from string to json",
			edit("replicas: 1", "replicas: 3"): "want at most one per node",

			edit("    primary_key", "      - {name: x, type: int8}\n    primary_key"): "text:9:9: table events: existing rows have",
			edit("columns:\n", "columns:\n      - {name: x, type: int8}\n"):           "text:4:9: table events: new column x is before",
			strings.Replace(secondTable, "second, topics", "app, topics", 1):          "connector app has written table events",

			connector + "topics: ['${env:NYALA_TEST_TOPIC}']}]":                    "NYALA_TEST_TOPIC is not set",
			connector + "topics: ['${file:" + secret + "}']}]":                     "a node reads no files",
			connector + "topics: [a], format: avro, schema_file: " + secret + "}]": "a node reads no files",
			connector + "topics: [a], hash_columns: [text], hash_secret: '***'}]":  "the cluster has no hash_secret",

			"exports: [{table: events, to: /out/../data}]":                        "text:1:31: the nodes may not export to /out/../data",
			"exports: [{table: events, to: s3://bucket, endpoint: s3.invalid}]":   "endpoint differs from the node's file",
			"exports: [{table: events, to: s3://bucket, credentials_file: /key}]": "credentials_file differs from the node's file",
		} {
			req := adding(text)
			req.DryRun = strings.Contains(text, "s3:") // a broken guard must not make the test connect to a bucket
			_, err := c.submit("n1", req)
			wantRemote(t, err, api.DefinitionRejected, want)
		}
		req := adding(secondTable)
		req.IfRevision = new(uint64)
		_, err := c.submit("n1", req)
		wantRemote(t, err, "stale", "to revision 1")
		req.IfRevision, req.Cluster = nil, "staging"
		_, err = c.submit("n1", req)
		wantRemote(t, err, "wrong_cluster", "for cluster staging")
		req.Cluster, req.DryRun = "test", true
		if plan, err := c.submit("n1", req); err != nil || plan.Applied || len(plan.Changes) != 2 {
			t.Errorf("got %+v, %v", plan, err)
		}
		c.awaitRevision(1)
	})
}

func TestDefinitionWaitsForTheUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 3, 1)
		c.knows["n3"] = decode.SecondRules
		c.startAll()
		defer c.stopAll()
		if s := c.awaitHealthy("n1"); s.Revision != 0 {
			t.Errorf("got revision %d", s.Revision)
		}
		_, err := c.submit("n1", adding(secondTable))
		wantRemote(t, err, "not_ready", "finish the upgrade")
		wantRemote(t, c.callNode("n1", http.MethodDelete, "/api/v1/tables/events", nil, nil), "table_in_file", "file of n1, n2, n3")
		c.kill("n3", 1)
		c.reload(c.config.WithoutTable("events"), "n1", "n2")
		wantRemote(t, c.callNode("n1", http.MethodDelete, "/api/v1/tables/events", nil, nil), "node_down", "n3 is down")
		c.reload(c.config, "n1", "n2")
		c.knows["n3"] = 0
		c.start("n3")
		c.awaitRevision(1)
	})
}

func TestDroppedTableStaysDroppedDespiteTheFiles(t *testing.T) {
	withRevisionOne(t, 1, func(t *testing.T, c *cluster) {
		c.produce(0, 100)
		c.await("n1", 100)
		if err := c.callNode("n1", http.MethodDelete, "/api/v1/tables/events", nil, &api.DroppedTable{}); err != nil {
			t.Fatal(err)
		}
		c.kill("n1", 0)
		c.start("n1")
		c.awaitRevision(2)
		if s := c.awaitHealthy("n1"); len(s.Tables) != 3 || s.Connectors != nil {
			t.Errorf("got %+v and %+v, want only the system tables", s.Tables, s.Connectors)
		}
		c.apply(replacing(c.editedFile("buckets: 2", "buckets: 1").ShownDefinition()))
		c.await("n1", 100)
	})
}

func TestReloadReportsWhatItCannotApply(t *testing.T) {
	withRevisionOne(t, 1, func(t *testing.T, c *cluster) {
		other := *c.config.WithoutTable("events")
		other.Cluster.Name = "staging"
		for want, load := range map[string]func() (*configs.Config, error){
			"bad.yaml:1:":         func() (*configs.Config, error) { return configs.Parse("bad.yaml", []byte("cluster: ["), nil, nil) },
			"for cluster staging": func() (*configs.Config, error) { return &other, nil },
		} {
			if c.nodes["n1"].Reload(load) == nil {
				t.Errorf("got no error, want %q", want)
			}
			c.awaitStatusText(false, want)
		}
		c.produce(0, 10)
		c.await("n1", 10)
		larger := *c.config
		larger.Node.MemoryBytes *= 2
		c.reload(&larger, "n1")
		c.awaitStatusText(true, "node.memory takes effect only after a restart")
	})
}

// A table that exists on one node is not missing on another.
func TestNewTableOnLaggingNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 3, 1)
		c.startAll()
		defer c.stopAll()
		c.awaitHealthy("n1")
		leader, _ := c.nodes["n1"].system.Member().Leader()
		lagging := "n3"
		if leader == lagging {
			lagging = "n2"
		}
		c.net.SetDistance(leader, lagging, 100*time.Millisecond)
		for i, path := range []string{
			"/api/v1/tables/%s", "/api/v1/tables/%s/rows", "/api/v1/tablets?table=%s", "/iceberg/v1/namespaces/main/tables/%s",
		} {
			time.Sleep(5 * time.Second)
			name := fmt.Sprint("new", i)
			_, err := c.submit(leader, adding("tables: [{name: "+name+", columns: [{name: id, type: int64}], primary_key: [id]}]"))
			c.must(err)
			for known := false; !known; time.Sleep(time.Millisecond) {
				_, known = c.nodes[leader].catalog.Snapshot().Table(name)
			}
			res, err := c.outsider().Get("http://" + lagging + ":7481" + fmt.Sprintf(path, name))
			if err != nil {
				t.Fatal(err)
			}
			if res.Body.Close(); res.StatusCode != http.StatusOK {
				t.Errorf("%s: got %s", path, res.Status)
			}
		}
	})
}
