package status_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/access/accessfiles"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/icebergcatalog/catalogtest"
	"nyala/store/vfs"
	"nyala/tools/fakeregistry"
)

// outage breaks something that a cluster depends on.
type outage struct {
	name            string
	nodes, replicas int
	edits           []string                   // of the configuration: pairs of old and new text
	setup           func(*clustertest.Cluster) // before the nodes start; may be nil
	// begin breaks it, and returns what follows the remedy in the status's sentence.
	begin func(c *clustertest.Cluster) (follow func(sentence string))
	lasts time.Duration // until the status is checked

	cause, severity string
	headline        string // a part of it
	remedy          string // a part of the sentence
	event           string // a part of a failure's text; "" if there is none
	lagUnknown      bool
}

func appended(text string) []string {
	const last = "kafka_partition: partition}\n"
	return []string{last, last + text + "\n"}
}

func killing(ids ...string) func(*clustertest.Cluster) func(string) {
	return func(c *clustertest.Cluster) func(string) {
		for _, id := range ids {
			c.Kill(id, 1)
		}
		c.Produce(0, 20)
		return func(string) {
			for _, id := range ids {
				c.Start(id)
			}
		}
	}
}

func settingKafka(set func(*clustertest.Wire, bool)) func(*clustertest.Cluster) func(string) {
	return func(c *clustertest.Cluster) func(string) {
		for _, w := range c.Wires {
			set(w, true)
		}
		return func(string) {
			for _, w := range c.Wires {
				set(w, false)
			}
		}
	}
}

func failingDestination(c *clustertest.Cluster) func(string) {
	repair := c.Shared.Add(vfs.Rule{Op: vfs.OpCreate, Err: syscall.EROFS})
	c.Produce(0, 20)
	return func(string) { repair() }
}

func creatingTopic(c *clustertest.Cluster, name string) {
	_, err := c.KafkaAdmin().CreateTopic(c.T.Context(), 4, 1, nil, name)
	c.Must(err)
}

// skipBadRecord runs the commands in a remedy.
func skipBadRecord(c *clustertest.Cluster, sentence string) {
	m := regexp.MustCompile(`nyala trace (\S+); .*nyala connector pause app && nyala connector seek app --to app:0:(\d+) --yes && ` +
		`nyala connector resume app`).FindStringSubmatch(sentence)
	if m == nil || strings.Contains(sentence, "dead-letters") {
		c.T.Fatalf("got the remedy %q", sentence)
	}
	if got := clustertest.FetchJSON[[]api.Trace](c, "/api/v1/trace?record="+m[1]); string(got[0].Value) != "not JSON" ||
		string(got[0].Key) != "k" {
		c.T.Errorf("the trace does not show the record: %+v", got)
	}
	if plan := c.Seek(clustertest.ToOffset(0, m[2])); plan.Skipped != 1 {
		c.T.Errorf("the seek skips %d records, want 1", plan.Skipped)
	}
	c.SetDesired(catalog.Running)
	c.Await("n1", 2)
}

// shortenCertificate replaces the certificate of n1 with one that expires soon.
func shortenCertificate(c *clustertest.Cluster) func(string) {
	s := c.Security
	ca, err := tls.LoadX509KeyPair(s.Path("ca.crt"), s.Path("ca.key"))
	c.Must(err)
	leaf := s.KeyPair(c, "n1")[0].Leaf
	leaf.NotAfter = time.Now().Add(20 * time.Second)
	der, err := x509.CreateCertificate(rand.Reader, leaf, ca.Leaf, leaf.PublicKey, ca.PrivateKey)
	c.Must(err)
	c.Must(os.WriteFile(s.Path("n1.crt"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	return func(string) { c.Must(accessfiles.Issue(s.Config, "n1")) }
}

// providerOutage stops an OIDC provider, which runs in memory.
func providerOutage() outage {
	const issuer = "http://127.0.0.1:8082"
	var fails atomic.Bool
	setup := func(c *clustertest.Cluster) {
		c.Secure(clustertest.Enforced).Access.OIDC = &configs.OIDC{Issuer: issuer, Audience: "nyala"}
		l, err := c.KafkaNetwork.Listen("tcp", strings.TrimPrefix(issuer, "http://"))
		c.Must(err)
		key, _, err := ed25519.GenerateKey(nil)
		c.Must(err)
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if fails.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":%[1]q,"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`,
				issuer, base64.RawURLEncoding.EncodeToString(key))
		})}
		go server.Serve(l)
		c.T.Cleanup(func() { server.Close() })
	}
	return outage{name: "OIDC provider", nodes: 1, replicas: 1, setup: setup, lasts: 70 * time.Second, cause: "other",
		severity: api.SeverityOK, headline: "healthy", remedy: "check access.oidc",
		begin: func(*clustertest.Cluster) func(string) {
			fails.Store(true)
			return func(string) { fails.Store(false) }
		}}
}

// restCatalog is an Iceberg catalog that can fail.
type restCatalog struct {
	catalogtest.Catalog
	url   string
	fails atomic.Bool
}

func (c *restCatalog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if c.fails.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	c.Catalog.ServeHTTP(w, r)
}

func outages(catalog *restCatalog) []outage {
	const ok, degraded, down = api.SeverityOK, api.SeverityDegraded, api.SeverityDown
	twoConnectors := append(appended("  - {name: second, topics: [app], table: second}"),
		"tables:\n", "tables:\n  - {name: second, columns: [{name: id, type: int64}], primary_key: [id], hash: {buckets: 1}}\n")
	return []outage{
		{name: "Kafka has just died", nodes: 1, replicas: 1, begin: settingKafka((*clustertest.Wire).Set), lasts: 2 * time.Second,
			cause: "kafka", severity: degraded, headline: "Kafka has not responded", remedy: "check the brokers", lagUnknown: true},
		{name: "Kafka is dead", nodes: 3, replicas: 3, edits: twoConnectors, begin: settingKafka((*clustertest.Wire).Set),
			lasts: 100 * time.Second, cause: "kafka", severity: degraded, headline: "Kafka has not responded", remedy: "check the brokers",
			event: "Kafka does not respond", lagUnknown: true},
		{name: "Kafka hangs", nodes: 1, replicas: 1, begin: settingKafka((*clustertest.Wire).Stall), lasts: 21 * time.Second,
			cause: "kafka", severity: degraded, headline: "Kafka has not responded", remedy: "check the brokers", lagUnknown: true},
		{name: "topic", nodes: 3, replicas: 3, lasts: time.Minute, cause: "topic", severity: degraded, remedy: "create it",
			headline: "topic app cannot be read", event: "cannot read a topic", lagUnknown: true,
			begin: func(c *clustertest.Cluster) func(string) {
				_, err := c.KafkaAdmin().DeleteTopic(c.T.Context(), "app")
				c.Must(err)
				return func(string) {
					creatingTopic(c, "app")
					c.AwaitStatusText(false, "nyala connector restart app")
					c.Must(c.CallNode("n1", http.MethodPost, "/api/v1/connectors/app/restart", nil, nil))
				}
			}},
		{name: "schema registry", nodes: 3, replicas: 3, lasts: 30 * time.Second, cause: "schema_registry", severity: degraded,
			edits:    []string{"format: json", "format: avro", "kafka:\n", "kafka:\n  schema_registry: {url: 'http://127.0.0.1:8081'}\n"},
			headline: "waits for schema", remedy: "check the registry", event: "is blocked",
			begin: func(c *clustertest.Cluster) func(string) {
				l, err := c.KafkaNetwork.Listen("tcp", "127.0.0.1:8081") // in memory
				c.Must(err)
				registry := fakeregistry.Serve(l)
				c.T.Cleanup(func() { registry.Close() })
				registry.Add(1, clustertest.AvroOld)
				registry.Fail(http.StatusServiceUnavailable)
				c.ProduceAvro(0, 20, 1)
				return func(string) { registry.Fail(fakeregistry.Works) }
			}},
		{name: "bad record", nodes: 1, replicas: 1, edits: appended("    on_bad_record: fail"), lasts: 15 * time.Second,
			cause: "bad_record", severity: degraded, headline: "connector app is failed", remedy: "nyala trace app:0:1",
			event: "has failed",
			begin: func(c *clustertest.Cluster) func(string) {
				c.Send(0, clustertest.GoodEvent(1), "not JSON", clustertest.GoodEvent(2))
				return func(sentence string) { skipBadRecord(c, sentence) }
			}},
		{name: "dead letter topic", nodes: 1, replicas: 1, edits: appended("    dead_letter_topic: letters"), lasts: 100 * time.Second,
			cause: "work", severity: degraded, headline: "producing dead letters", remedy: "create the dead_letter_topic",
			event: `"dead letter" keeps failing`,
			begin: func(c *clustertest.Cluster) func(string) {
				c.Produce(0, 400)
				c.ProduceValues("not JSON")
				return func(string) { creatingTopic(c, "letters") }
			}},
		{name: "one node", nodes: 3, replicas: 3, begin: killing("n3"), lasts: time.Minute, cause: "node_down", severity: degraded,
			headline: "node n3 is down", remedy: "start it", event: "node n3 does not respond"},
		{name: "quorum", nodes: 3, replicas: 3, begin: killing("n2", "n3"), lasts: 100 * time.Second, cause: "no_quorum", severity: down,
			headline: "the cluster has no quorum", remedy: "start or reconnect n2, n3", event: "no quorum"},
		{name: "a tablet's quorum", nodes: 2, replicas: 1, begin: killing("n2"), lasts: 100 * time.Second, cause: "no_quorum",
			severity: down, headline: "no quorum", remedy: "start or reconnect n2", event: "no quorum"},
		{name: "full disk", nodes: 3, replicas: 3, lasts: time.Minute, cause: "disk_full", severity: degraded,
			headline: "node n2: the disk of", remedy: "free up space", event: "a disk is full",
			begin: func(c *clustertest.Cluster) func(string) {
				c.FillDisk("n2", 1<<10)
				c.Produce(0, 20)
				return func(string) { c.Disks["n2"].SetTotal(1 << 40) }
			}},
		{name: "failing disk", nodes: 1, replicas: 1, lasts: time.Minute, cause: "disk", severity: degraded, headline: "has been failing",
			remedy: "mount it writable", event: "keeps failing",
			begin: func(c *clustertest.Cluster) func(string) {
				c.Disks["n1"].Add(vfs.Rule{Op: vfs.OpCreate, Err: syscall.EROFS})
				c.Produce(0, 20)
				return func(string) { c.Disks["n1"].Heal() }
			}},
		{name: "export", nodes: 1, replicas: 1, edits: appended("exports: [{table: events, to: /lake, every: 1m}]"),
			begin: failingDestination, lasts: 150 * time.Second, cause: "export", severity: degraded, headline: "export of events",
			remedy: "check the destination", event: "the export of events"},
		{name: "backup", nodes: 1, replicas: 1, edits: appended("backups: [{to: /lake/vault, every: 1m}]"), begin: failingDestination,
			lasts: 150 * time.Second, cause: "backup", severity: degraded, headline: "backup to /lake/vault",
			remedy: "check the destination", event: "the backup to"},
		{name: "REST catalog", nodes: 1, replicas: 1, lasts: 150 * time.Second, cause: "export", severity: degraded,
			headline: "export of events",
			edits:    appended("exports: [{table: events, to: /lake, every: 1m, catalog: {url: '" + catalog.url + "', namespace: a}}]"),
			remedy:   "check the REST catalog", event: "the export of events",
			setup: func(c *clustertest.Cluster) { catalog.FS = c.Shared },
			begin: func(c *clustertest.Cluster) func(string) {
				catalog.fails.Store(true)
				c.Produce(0, 20)
				return func(string) { catalog.fails.Store(false) }
			}},
		{name: "certificate", nodes: 1, replicas: 1, setup: func(c *clustertest.Cluster) { c.Secure(clustertest.Enforced) },
			begin: shortenCertificate, lasts: time.Minute, cause: "other", severity: degraded,
			headline: "the certificate in cert_file expired", remedy: "nyala access cert"},
		providerOutage(),
		{name: "one clock", nodes: 3, replicas: 3, lasts: 15 * time.Second, cause: "clock", severity: ok, headline: "healthy",
			remedy: "synchronize them",
			begin: func(c *clustertest.Cluster) func(string) {
				c.Clocks["n2"].Set(time.Hour, 0)
				return func(string) { c.Clocks["n2"].Set(0, 0) }
			}},
		{name: "all clocks", nodes: 1, replicas: 1, lasts: 15 * time.Second, cause: "clock", severity: ok, headline: "healthy",
			remedy: "nyala clock confirm",
			begin: func(c *clustertest.Cluster) func(string) {
				c.SetClocks(48 * time.Hour)
				return func(string) {
					now := c.Clocks["n1"].Now().UTC().Format(time.RFC3339)
					if got := c.Request("n1", http.MethodPost, "/api/v1/clock/confirm?time="+now); got.Code != http.StatusOK {
						c.T.Errorf("the confirmation failed: %s", got.Body)
					}
				}
			}},
	}
}

// Each outage has one sentence in the status, shows in the metrics, the console and the events, and
// ends when its remedy is followed.
func TestEachOutageHasOneReasonAndARemedy(t *testing.T) {
	catalog := &restCatalog{}
	server := httptest.NewServer(catalog)
	defer server.Close()
	catalog.url = server.URL
	for _, o := range outages(catalog) {
		t.Run(o.name, func(t *testing.T) { synctest.Test(t, o.run) })
	}
}

func (o outage) run(t *testing.T) {
	c := clustertest.NewOf(t, o.nodes, o.replicas, 1, strings.NewReplacer(o.edits...).Replace(clustertest.Config),
		kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(4, "app"))
	if strings.Contains(fmt.Sprint(o.edits), "/lake") { // the mount hides the disk's size
		c.AllowVault()
	}
	if o.setup != nil {
		o.setup(c)
	}
	began := time.Now()
	c.StartAll()
	defer c.StopAll()
	c.AwaitHealthy("n1")
	time.Sleep(15 * time.Second)
	usual := c.AwaitHealthy("n1").Warnings
	unusual := func(s api.Status) []api.Problem {
		return slices.DeleteFunc(s.Problems, func(p api.Problem) bool { return slices.Contains(usual, p.String()) })
	}

	follow := o.begin(c)
	time.Sleep(o.lasts)
	s := clustertest.FetchJSON[api.Overview](c, "/api/v1/overview").Status
	found := unusual(s)
	if len(found) != 1 || found[0].Cause != o.cause || !strings.Contains(found[0].String(), o.remedy) ||
		!slices.Contains(slices.Concat(s.Reasons, s.Warnings), found[0].String()) {
		t.Fatalf("want one problem of %s with %q, got %s", o.cause, o.remedy, clustertest.JSON(found))
	}
	o.check(c, &s)

	follow(found[0].String())
	for end := time.Now().Add(6 * time.Minute); len(found) > 0 || s.Connectors[0].LagRecords > 0; time.Sleep(2 * time.Second) {
		s = c.Nodes["n1"].Cluster.Status(t.Context())
		found = unusual(s)
		if time.Now().After(end) {
			t.Fatalf("after the remedy: got %s and %+v", clustertest.JSON(found), s.Connectors)
		}
	}
	c.AwaitMetrics("n1", "cluster_severity 0", "cluster_healthy 1", `cluster_connector_lag_unknown{connector="app"} 0`)
	time.Sleep(6 * time.Second)
	o.checkEvents(c, began)
}

func (o outage) check(c *clustertest.Cluster, s *api.Status) {
	if s.Severity != o.severity || s.Healthy != (o.severity == api.SeverityOK) || !strings.Contains(s.Headline, o.headline) ||
		!s.Healthy && !strings.HasPrefix(s.Headline, "test is "+o.severity+": ") {
		c.T.Errorf("got healthy %t, severity %s and the headline %q", s.Healthy, s.Severity, s.Headline)
	}
	if page := html.UnescapeString(c.Request("n1", http.MethodGet, "/").Body.String()); !strings.Contains(page, "<h1>"+s.Headline+"</h1>") {
		c.T.Errorf("the console lacks the headline %q:\n%s", s.Headline, page)
	}
	metrics := c.AwaitMetrics("n1", fmt.Sprint("cluster_severity ", slices.Index(api.Severities, o.severity)))
	if k := s.Connectors[0]; o.lagUnknown && (!k.LagUnknown || k.LagRecords == 0 ||
		!strings.Contains(metrics, `nyala_cluster_connector_lag_unknown{connector="app"} 1`)) {
		c.T.Errorf("the lag is not unknown: %+v", k)
	}
	if k := s.Connectors[0]; o.cause == "no_quorum" && (api.HealthyState(k.State) || !strings.Contains(k.Reason, "quorum")) {
		c.T.Errorf("without a quorum, the connector is %s: %s", k.State, k.Reason)
	}
	if o.cause != "kafka" {
		return
	}
	connect := c.Request("n1", http.MethodGet, "/connect/connectors/app/tasks/0/status").Body.String()
	offsets := clustertest.FetchJSON[[]api.Offset](c, "/api/v1/offsets")
	if s.Connectors[0].State == api.ConnectorRunning || strings.Contains(connect, "RUNNING") || !offsets[0].LagUnknown ||
		strings.Contains(metrics, "\nnyala_ingest_lag_records{") {
		c.T.Errorf("without Kafka: got %+v, %s, %+v and\n%s", s.Connectors[0], connect, offsets[0], metrics)
	}
}

func (o outage) checkEvents(c *clustertest.Cluster, began time.Time) {
	events, seen := clustertest.FetchJSON[api.Events](c, "/api/v1/events").Events, map[string]bool{}
	for _, e := range events {
		seen[e.Kind] = seen[e.Kind] || strings.Contains(e.Text, o.event)
		if e.Time.Before(began) || e.Time.After(c.Clocks["n1"].Now()) {
			c.T.Errorf("the event %q is dated %s", e.Text, e.Time)
		}
	}
	if o.event != "" && !(seen[api.EventFailure] && seen[api.EventRecovery]) {
		c.T.Errorf("want a failure and a recovery with %q, got %s", o.event, clustertest.JSON(events))
	}
}

// Whatever needs a quorum responds with no_quorum in time: right after the loss, and on a node that
// has restarted since.
func TestRequestsWithoutAQuorumEnd(t *testing.T) {
	const table = "/api/v1/tables/events"
	ofTablets := []string{
		"GET " + table + "/rows", "GET " + table + "/rows?count=true", "GET " + table + "/rows?aggregate=count&group_by=tenant",
		"GET " + table + "/snapshot", "GET " + table + "/verify", "GET /iceberg/v1/namespaces/main/tables/events",
		"POST " + table + "/rows?source=s&sequence=1 " + clustertest.DirectRow(1, "a") + clustertest.DirectRow(2,
			"b") + clustertest.DirectRow(3, "c") + clustertest.DirectRow(4, "d"),
	}
	ofCatalog := append(slices.Clone(ofTablets),
		"POST "+table+`/delete {"where":["id = 1"]}`, "DELETE "+table, "GET "+table+"/sources/s", "GET /api/v1/trace?record=app:0:1",
		"POST /api/v1/definition "+clustertest.JSON(clustertest.Adding(clustertest.SecondTable)),
		"POST /api/v1/connectors/app/pause", "POST /api/v1/connectors/app/restart", `POST /api/v1/connectors/app/seek {"to":"earliest"}`,
		"POST /api/v1/dead-letters/replay", "POST /api/v1/backups?to="+clustertest.Vault, "PUT /connect/connectors/app/pause",
	)
	for name, test := range map[string]struct {
		nodes, replicas int
		restart         bool
		requests        []string
	}{
		"lost": {3, 3, false, ofCatalog}, "restarted": {3, 3, true, ofCatalog}, "of a tablet": {2, 1, false, ofTablets},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.New(t, test.nodes, test.replicas, 1)
				c.AllowVault()
				c.StartAll()
				defer c.StopAll()
				c.Produce(0, 20)
				c.Await("n1", 20)
				time.Sleep(15 * time.Second)
				for _, id := range c.IDs()[1:] {
					c.Kill(id, 1)
				}
				if test.restart {
					c.StartWith("n1", c.Disks["n1"])
				}
				var all sync.WaitGroup
				for _, line := range test.requests {
					all.Go(func() { wantNoQuorum(c, line) })
				}
				all.Wait()
				if s := c.Nodes["n1"].Cluster.Status(t.Context()); len(s.Reasons) != 1 || s.Problems[0].Cause != "no_quorum" ||
					s.Problems[0].Runbook == "" || s.Nodes[0].State != api.StateUp {
					t.Errorf("got the reasons %q, and %+v", s.Reasons, s.Nodes[0])
				}
			})
		})
	}
}

func wantNoQuorum(c *clustertest.Cluster, line string) {
	ctx, cancel := context.WithTimeout(c.T.Context(), 30*time.Second)
	defer cancel()
	parts, w := append(strings.SplitN(line, " ", 3), ""), httptest.NewRecorder()
	c.Nodes["n1"].Routes.Users().ServeHTTP(w, httptest.NewRequestWithContext(ctx, parts[0], parts[1], strings.NewReader(parts[2])))
	if ctx.Err() != nil || w.Code != http.StatusServiceUnavailable || !json.Valid(w.Body.Bytes()) ||
		!strings.Contains(w.Body.String(), "no_quorum") {
		c.T.Errorf("%s %s: got %d, %v: %s", parts[0], parts[1], w.Code, ctx.Err(), w.Body)
	}
}

func TestNewTableLeavesNodesReady(t *testing.T) {
	clustertest.WithRevisionOne(t, 3, func(t *testing.T, c *clustertest.Cluster) {
		c.AwaitHealthy("n1")
		for _, d := range c.Disks { // so that the new tablets take a while to open
			d.Add(vfs.Rule{Op: vfs.OpCreate, Delay: 100 * time.Millisecond})
		}
		_, err := c.Submit("n1", clustertest.Adding(clustertest.SecondTable))
		c.Must(err)
		for range 100 {
			for id := range c.Nodes {
				if got := c.Request(id, http.MethodGet, "/ready"); got.Code != http.StatusOK {
					t.Fatalf("%s is not ready: %s", id, got.Body)
				}
			}
			if s := c.Nodes["n1"].Cluster.Status(t.Context()); s.Severity == api.SeverityDown {
				t.Fatalf("got %q", s.Reasons)
			}
			time.Sleep(30 * time.Millisecond)
		}
	})
}
