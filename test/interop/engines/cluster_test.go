//go:build foreign

package engines

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/connector/command"
	"nyala/connector/iceberg"
	"nyala/internal/launch"
	"nyala/tools/broker"
)

// runVariable, if set, runs this binary as nyala with the given arguments.
const runVariable = "NYALA_ENGINES_RUN"

func TestMain(m *testing.M) {
	if os.Getenv(runVariable) != "" {
		os.Exit(command.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.LookupEnv, command.Tools{}))
	}
	os.Exit(m.Run())
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const partitions = 3

// cluster is three node processes and a broker.
type cluster struct {
	t         testing.TB
	dir       string
	head      string // of the configuration
	broker    *broker.Broker
	producer  *kgo.Client
	servers   [3]string
	nodes     launch.Nodes
	balancer  string // the address of a round-robin proxy for the nodes
	turn      atomic.Uint32
	env       map[string]string // of commands
	transport *http.Transport   // to the nodes
}

// startCluster starts a cluster. tables is the configuration's tables and connectors sections.
func startCluster(t testing.TB, tables string, topics ...string) *cluster {
	c := newCluster(t, topics...)
	c.startBalanced(tables)
	return c
}

func (c *cluster) startBalanced(tables string) {
	c.startNodes(tables)
	balancer := httptest.NewServer(http.HandlerFunc(c.balance))
	c.t.Cleanup(balancer.Close)
	c.balancer = balancer.Listener.Addr().String()
}

func newCluster(t testing.TB, topics ...string) *cluster {
	c := &cluster{t: t, dir: t.TempDir()}
	c.env, c.transport = map[string]string{}, &http.Transport{}
	var err error
	c.broker, err = broker.Start(broker.Options{Topics: topics, Partitions: partitions})
	check(t, err)
	t.Cleanup(c.broker.Close)
	c.producer, err = kgo.NewClient(kgo.SeedBrokers(c.broker.Addresses()...), kgo.DisableClientMetrics())
	check(t, err)
	t.Cleanup(c.producer.Close)
	c.nodes, err = launch.NewNodes(0, len(c.servers), c.dir)
	check(t, err)
	for i, n := range c.nodes {
		c.servers[i] = n.HTTP
	}
	c.head = c.nodes.Section("engines", 3) + fmt.Sprintf("node: {memory: 2GiB}\nkafka: {brokers: ['%s']}\n", c.broker.Addresses()[0])
	return c
}

func (c *cluster) startNodes(tables string) {
	t := c.t
	c.configure(tables)
	t.Setenv(runVariable, "1")
	for i, n := range c.nodes {
		c.start(i)
		t.Cleanup(func() {
			n.Kill()
			if t.Failed() {
				t.Logf("%s:\n%s", n.ID, n.Tail(8))
			}
		})
	}
	c.awaitReady()
}

func (c *cluster) lookup(name string) (string, bool) { return c.env[name], c.env[name] != "" }

func (c *cluster) configure(tables string) {
	check(c.t, os.WriteFile(filepath.Join(c.dir, "nyala.yaml"), []byte(c.head+tables), 0o600))
}

func (c *cluster) start(i int) {
	self, err := os.Executable()
	check(c.t, err)
	check(c.t, c.nodes[i].Start(self, filepath.Join(c.dir, "nyala.yaml")))
}

// balance forwards a request, and tries another node if one is down or starting.
func (c *cluster) balance(w http.ResponseWriter, r *http.Request) {
	first := int(c.turn.Add(1))
	for i := range c.servers {
		out := r.Clone(r.Context())
		out.URL.Scheme, out.URL.Host, out.RequestURI = "http", c.servers[(first+i)%len(c.servers)], ""
		if r.TLS != nil {
			out.URL.Scheme = "https"
		}
		res, err := c.transport.RoundTrip(out)
		if err != nil {
			continue
		}
		body, err := io.ReadAll(res.Body)
		res.Body.Close()
		if err != nil || res.StatusCode == http.StatusServiceUnavailable && i < len(c.servers)-1 {
			continue
		}
		for key, values := range res.Header {
			w.Header()[key] = values
		}
		w.WriteHeader(res.StatusCode)
		w.Write(body)
		return
	}
	http.Error(w, "no node answers", http.StatusBadGateway)
}

// await retries until there is no error.
func (c *cluster) await(limit time.Duration, try func() error) {
	c.t.Helper()
	for deadline := time.Now().Add(limit); ; time.Sleep(100 * time.Millisecond) {
		if err := try(); err == nil || time.Now().After(deadline) {
			check(c.t, err)
			return
		}
	}
}

func (c *cluster) awaitReady() {
	c.t.Helper()
	ready := func(ctx context.Context) error { return c.nodes.Ready(ctx, api.Client{HTTP: http.DefaultClient}) }
	check(c.t, c.nodes.Await(c.t.Context(), 3*time.Minute, 100*time.Millisecond, ready))
}

// nyala runs a command against the cluster.
func (c *cluster) nyala(args ...string) (string, error) {
	var out, words bytes.Buffer
	if status := command.Main(append(args, "--server", c.balancer), nil, &out, &words, c.lookup, command.Tools{}); status != 0 {
		return "", fmt.Errorf("nyala %s: exit status %d: %s", strings.Join(args, " "), status, &words)
	}
	return strings.TrimSpace(out.String()), nil
}

// tablets flushes or compacts all tablets of a table.
func (c *cluster) tablets(work, table string) {
	c.t.Helper()
	c.await(3*time.Minute, func() error { _, err := c.nyala("tablet", work, table); return err })
}

// snapshot is a table's current snapshot.
type snapshot struct {
	id      int64
	columns int
	summary map[string]string
	sources []api.ExportSource // by partition
}

func (c *cluster) load(table string) (s snapshot, err error) {
	var answer struct{ Metadata iceberg.Table }
	client := api.Client{Server: c.balancer, HTTP: http.DefaultClient}
	if err := client.Get(c.t.Context(), "/iceberg/v1/namespaces/main/tables/"+table, nil, &answer); err != nil {
		return s, err
	}
	t := answer.Metadata
	current := t.Snapshots[len(t.Snapshots)-1]
	s.id, s.summary, s.columns = current.ID, current.Summary, len(t.Schemas[len(t.Schemas)-1].Fields)
	return s, json.Unmarshal([]byte(current.Summary[iceberg.OffsetsKey]), &s.sources)
}

// awaitAll waits until a table contains all current records of its topic, and returns its name
// pinned to those offsets.
func (c *cluster) awaitAll(table string, limit time.Duration) string {
	c.t.Helper()
	var ends []string
	for p := range int32(partitions) {
		ends = append(ends, fmt.Sprintf("%s:%d:%d", table, p, c.broker.End(table, p)))
	}
	name := table + "@" + strings.Join(ends, ",")
	c.await(limit, func() error { _, err := c.load(name); return err })
	return name
}

func (c *cluster) awaitCount(table string, want int64) {
	c.t.Helper()
	c.await(5*time.Minute, func() error {
		if got, err := c.nyala("scan", table, "--count"); got != fmt.Sprint(want) {
			return fmt.Errorf("table %s: got %s rows, want %d: %v", table, got, want, err)
		}
		return nil
	})
}
