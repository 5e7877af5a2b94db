//go:build external

package engines

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/connector/iceberg"
	"nyala/test/internal/rig"
	"nyala/test/internal/self"
	"nyala/tools/broker"
)

func TestMain(m *testing.M) { self.Main(m) }

const partitions = 3

// within returns a wait that checks often, because the benchmarks time some waits.
func within(timeout time.Duration) rig.Wait {
	return rig.Wait{Timeout: timeout, Every: 100 * time.Millisecond}
}

// cluster is three node processes and a broker.
type cluster struct {
	*rig.Cluster
	t        testing.TB
	broker   *broker.Broker
	producer *kgo.Client
	balancer string // the address of a round-robin proxy for the nodes
	turn     atomic.Uint32
}

// startCluster starts a cluster. tables is the configuration's tables and connectors sections.
func startCluster(t testing.TB, tables string, topics ...string) *cluster {
	c := newCluster(t, 3, topics...)
	c.startBalanced(tables)
	return c
}

func (c *cluster) startBalanced(tables string) {
	c.startNodes(tables)
	balancer := httptest.NewServer(http.HandlerFunc(c.balance))
	c.t.Cleanup(balancer.Close)
	c.balancer = balancer.Listener.Addr().String()
}

func newCluster(t testing.TB, nodes int, topics ...string) *cluster {
	b := rig.FakeKafka(t, broker.Options{Topics: topics, Partitions: partitions})
	o := rig.Options{Binary: self.Binary(t), Name: "engines", Nodes: nodes, Memory: "2GiB", Kafka: b.Addresses()[0]}
	return &cluster{Cluster: rig.NewCluster(t, o), t: t, broker: b, producer: rig.KafkaClient(t, o.Kafka)}
}

func (c *cluster) startNodes(tables string) {
	c.Define(c.t, tables)
	c.Start(c.t, c.Nodes...)
	c.AwaitReady(c.t)
}

// balance forwards a request, and tries another node if one is down or starting.
func (c *cluster) balance(w http.ResponseWriter, r *http.Request) {
	first := int(c.turn.Add(1))
	for i := range c.Nodes {
		out := r.Clone(r.Context())
		out.URL.Scheme, out.URL.Host, out.RequestURI = "http", c.Nodes[(first+i)%len(c.Nodes)].HTTP, ""
		if r.TLS != nil {
			out.URL.Scheme = "https"
		}
		res, err := c.Transport.RoundTrip(out)
		if err != nil {
			continue
		}
		body, err := io.ReadAll(res.Body)
		res.Body.Close()
		if err != nil || res.StatusCode == http.StatusServiceUnavailable && i < len(c.Nodes)-1 {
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

// nyala runs a command through the balancer.
func (c *cluster) nyala(args ...string) (string, error) {
	cli := c.Any().CLI()
	cli.Server = c.balancer
	out, err := cli.Run(c.t.Context(), args...)
	if err != nil {
		return "", err
	}
	return strings.TrimSpace(string(out)), nil
}

// tablets flushes or compacts all tablets of a table.
func (c *cluster) tablets(work, table string) {
	c.t.Helper()
	within(3*time.Minute).Await(c.t, "the tablets", func() error { _, err := c.nyala("tablet", work, table); return err })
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
	within(limit).Await(c.t, "all records", func() error { _, err := c.load(name); return err })
	return name
}

func (c *cluster) awaitCount(table string, want int64) {
	c.t.Helper()
	within(5*time.Minute).Await(c.t, "the rows", func() error {
		if got, err := c.nyala("scan", table, "--count"); got != fmt.Sprint(want) {
			return fmt.Errorf("table %s: got %s rows, want %d: %v", table, got, want, err)
		}
		return nil
	})
}
