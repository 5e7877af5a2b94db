//go:build external

package console

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/internal/rig"
	"nyala/tools/broker"
)

var (
	shots = flag.String("console.shots", "", "write screenshots of each screen to this directory")
	only  = flag.String("console.only", "", "run only the browser tests whose names match this pattern")
)

const tables = `
access: {ca_file: ca.crt, cert_file: "{node}.crt", key_file: "{node}.key", secret_file: secret, tokens_file: tokens.yaml}
tables:
  - name: events
    columns:%s
    primary_key: [tenant, event_time, event_id]
    hash: {columns: [event_id], buckets: 4}
    range: {column: event_time, every: 1d}
  - name: orders
    columns:
      - {name: id, type: int64}
      - {name: placed, type: timestamp, nullable: true}
      - {name: note, type: string, nullable: true}
      - {name: amount, type: "decimal(38,2)", nullable: true}
      - {name: details, type: json, nullable: true}
    primary_key: [id]
    hash: {columns: [id], buckets: 1}
connectors:
  - {name: app-events, edition: 2, topics: [app-events], table: events, timestamp_unit: us, on_bad_record: fail}
  - {name: orders, edition: 2, topics: [orders], table: orders, fields: {amount: amount}}
exports:
  - {table: orders, to: '%s', every: 1d}
backups:
  - {to: '%s', every: 1d}
`

// wideTable has 5,000 tablets: the current range and 99 after it, with 50 buckets each.
const wideTable = `
tables:
  - name: wide
    columns: [{name: id, type: int64}, {name: day, type: timestamp}]
    primary_key: [id, day]
    hash: {columns: [id], buckets: 50}
    range: {column: day, every: 365d, ahead: 99}
`

// site is what the browser tests control.
type site struct {
	t        *testing.T
	binary   string
	kafka    *broker.Broker
	producer *kgo.Client
	cluster  *rig.Cluster
}

func TestConsole(t *testing.T) {
	s := &site{t: t, binary: rig.Binary(t)}
	s.startKafka()
	rig.Check(s.t, s.start("tracking", 3, fmt.Sprintf(tables, broker.ColumnsYAML(broker.EventColumns()), t.TempDir(), t.TempDir())))
	control := httptest.NewServer(s)
	defer control.Close()

	args := []string{"--test-reporter=spec", "--test-name-pattern=" + cmp.Or(*only, "."), "screens.test.js"}
	cmd := exec.CommandContext(t.Context(), "node", args...)
	cmd.Env = append(os.Environ(), "CONTROL="+control.URL, "SHOTS="+*shots)
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Run(); err != nil {
		t.Errorf("the browser tests: %v\n%s", err, s.cluster.Nodes[0].Tail())
	}
}

// startKafka starts a broker, and a steady stream of events.
func (s *site) startKafka() {
	s.kafka = rig.FakeKafka(s.t, broker.Options{Partitions: 6, Topics: []string{"app-events", "orders"}})
	s.producer = rig.KafkaClient(s.t, s.kafka.Addresses()[0], kgo.RecordPartitioner(kgo.ManualPartitioner()))
	events, err := broker.NewProducer(broker.ProducerOptions{Brokers: s.kafka.Addresses(), Topic: "app-events", Partitions: 6, Run: 10})
	rig.Check(s.t, err)
	var running sync.WaitGroup
	running.Go(func() {
		if err := events.Run(s.t.Context(), 1<<40, 100); err != nil && s.t.Context().Err() == nil {
			s.t.Error(err)
		}
	})
	s.t.Cleanup(func() {
		running.Wait()
		events.Close()
	})
}

// start replaces the cluster with a new one. It returns its errors, because an HTTP handler calls
// it.
func (s *site) start(name string, nodes int, definition string) error {
	if s.cluster != nil {
		s.cluster.Close()
	}
	c, err := rig.Configure(rig.Options{Binary: s.binary, Dir: s.t.TempDir(), Name: name, Nodes: nodes, Memory: "1GiB",
		Kafka: s.kafka.Addresses()[0], Definition: definition})
	if err != nil {
		return err
	}
	s.cluster = c
	s.t.Cleanup(c.Close)
	if strings.Contains(definition, "access:") {
		_, err = c.Nodes[0].Run(s.t.Context(), "access", "init", "--config", c.Config)
	}
	for _, n := range c.Nodes {
		err = errors.Join(err, n.Start())
	}
	return err
}

// step is a request from the browser tests. It has one of the fields.
type step struct {
	Nyala   []string // the arguments of a command, which gets --config
	Token   string   // for Nyala
	Replace []string // the old and the new text of the configuration
	Kill    string
	Wide    bool
	Produce []struct {
		Topic      string
		Key, Value []byte
	}
}

// ServeHTTP applies a step, and responds with the nodes' addresses and the command's output.
func (s *site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var in step
	var out []byte
	err := json.NewDecoder(r.Body).Decode(&in)
	if err == nil {
		out, err = s.apply(r.Context(), in)
	}
	if err != nil {
		w.WriteHeader(http.StatusInternalServerError)
		io.WriteString(w, err.Error())
		return
	}
	nodes := map[string]string{}
	for _, n := range s.cluster.Nodes {
		nodes[n.ID] = n.HTTP
	}
	json.NewEncoder(w).Encode(map[string]any{"nodes": nodes, "output": strings.TrimSpace(string(out))})
}

func (s *site) apply(ctx context.Context, in step) (out []byte, err error) {
	c := s.cluster
	for _, r := range in.Produce {
		record := &kgo.Record{Topic: r.Topic, Key: r.Key, Value: r.Value}
		record.Headers = []kgo.RecordHeader{{Key: "source", Value: []byte("shop")}}
		err = errors.Join(err, s.producer.ProduceSync(ctx, record).FirstErr())
	}
	for _, n := range c.Nodes {
		if n.ID == in.Kill {
			n.Kill()
		}
	}
	switch {
	case in.Wide:
		return nil, s.start("large", 1, wideTable)
	case in.Replace != nil:
		return nil, c.Replace(in.Replace[0], in.Replace[1])
	case in.Nyala != nil:
		return rig.CLI{Binary: s.binary, Dir: c.Dir, Token: in.Token}.Run(ctx, append(in.Nyala, "--config", filepath.Base(c.Config))...)
	}
	return out, err
}
