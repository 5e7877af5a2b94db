//go:build foreign

package tablechanges

// The cluster under test, and the commands that change it.

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/test/acceptance"
	"nyala/test/kafka"
)

const (
	partitions  = 3
	waitTimeout = 2 * time.Minute // only catches hangs
)

// firstDefinition is where each trial starts. TOPIC and EXPORTS are replaced when it is applied.
const firstDefinition = `
tables:
  - name: events
    columns:
      - {name: url, type: string}
      - {name: id, type: int64}
      - {name: day, type: date}
      - {name: seq, type: int32}
      # more columns
    primary_key: [id, day]
    hash: {columns: [id], buckets: 2}
    range: {column: day, every: 1d}
    # more of the table
connectors:
  - name: events
    edition: 2
    topics: [TOPIC]
    consumer_group: TOPIC
    table: events
    # more of the connector
exports:
  - {table: events, to: 'EXPORTS', every: 1d}
`

// All trials share these.
var (
	binary string
	broker *kafka.Broker
)

func TestMain(m *testing.M) {
	flag.StringVar(&binary, "online.binary", "", "absolute path of the nyala to test; by default it is built")
	flag.Parse()
	status, err := runTests(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(status)
}

func runTests(m *testing.M) (status int, err error) {
	dir, err := os.MkdirTemp("", "nyala-online-")
	if err != nil {
		return 1, err
	}
	defer os.RemoveAll(dir)
	if binary == "" {
		if binary, err = acceptance.Build(dir); err != nil {
			return 1, err
		}
	}
	if broker, err = kafka.Start(context.Background(), kafka.Options{HeapBytes: 384 << 20}); err != nil {
		return 1, err
	}
	defer broker.Close()
	return m.Run(), nil
}

// trial is one test's cluster, with its topic, load and readers.
type trial struct {
	*testing.T
	cluster    *acceptance.Cluster
	topic      string
	exports    string // the export's destination
	definition string // as last applied, with its placeholders
	load       *load
	duckdb     *session
	kills      int
}

// begin starts three nodes whose files have no definition, applies firstDefinition with the given
// edits, and starts the load. fields is as in load.setFields.
func begin(t *testing.T, fields func(record), edits ...string) *trial {
	dir := t.TempDir()
	r := &trial{T: t, topic: fmt.Sprint("events-", time.Now().UnixNano()), exports: filepath.Join(dir, "exports"),
		definition: firstDefinition}
	r.must(kafka.CreateTopic(t.Context(), broker.Addr(), r.topic, partitions))
	var err error
	r.cluster, err = acceptance.New(binary, dir, broker.Addr(), 3)
	r.must(err)
	r.must(r.cluster.Replace(acceptance.Config[strings.Index(acceptance.Config, "tables:"):], ""))
	r.must(r.cluster.Replace("\nnode:\n", fmt.Sprintf("\nnode:\n  destinations: ['%s']\n", r.exports)))
	t.Cleanup(r.end)
	for _, p := range r.cluster.Nodes {
		r.must(p.Start())
	}
	r.awaitHealthy()
	r.apply(edits...)
	r.duckdb = startSession(r)
	r.load = startLoad(r, fields)
	return r
}

func (r *trial) end() {
	for _, p := range r.cluster.Nodes {
		if cause, died := p.Died(); died {
			r.Errorf("%s exited: %s", p.ID, cause)
		}
		if r.Failed() {
			r.Logf("%s:\n%s", p.ID, p.Tail())
		}
	}
	r.cluster.Close()
}

func (r *trial) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// await retries until there is no error.
func (r *trial) await(try func() error) {
	r.Helper()
	for deadline := time.Now().Add(waitTimeout); ; time.Sleep(200 * time.Millisecond) {
		if err := try(); err == nil || time.Now().After(deadline) {
			r.must(err)
			return
		}
	}
}

func (r *trial) awaitHealthy() {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), waitTimeout)
	defer cancel()
	_, err := r.cluster.AwaitHealthy(ctx)
	r.must(err)
}

// try runs a command against the first node that is up, and returns its standard output.
func (r *trial) try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(r.Context(), waitTimeout)
	defer cancel()
	out, err := r.cluster.Run(ctx, r.cluster.Any(), args...)
	return string(out), err
}

// nyala runs an idempotent command until it succeeds or is rejected, because a node may be starting.
func (r *trial) nyala(args ...string) (out string) {
	r.Helper()
	r.await(func() (err error) {
		r.Helper()
		if out, err = r.try(args...); acceptance.ExitStatus(err) == 2 {
			r.Fatal(err)
		}
		return err
	})
	return out
}

// edit replaces texts of the definition, given as pairs of old and new, and returns a file with
// the result.
func (r *trial) edit(edits ...string) (file string) {
	r.Helper()
	for ; len(edits) > 0; edits = edits[2:] {
		if !strings.Contains(r.definition, edits[0]) {
			r.Fatalf("the definition has no %q:%s", edits[0], r.definition)
		}
		r.definition = strings.ReplaceAll(r.definition, edits[0], edits[1])
	}
	file = filepath.Join(r.cluster.Dir, "definition.yaml")
	r.must(os.WriteFile(file, []byte(strings.NewReplacer("TOPIC", r.topic, "EXPORTS", r.exports).Replace(r.definition)), 0o600))
	return file
}

// apply edits the definition, and returns the plan once the revision is active.
func (r *trial) apply(edits ...string) string {
	r.Helper()
	return r.nyala("apply", r.edit(edits...), "--yes")
}

// kill kills the next node in turn, and restarts it without waiting. The first node comes last.
func (r *trial) kill() {
	r.Helper()
	r.kills++
	p := r.cluster.Nodes[r.kills%len(r.cluster.Nodes)]
	if cause, died := p.Died(); died {
		r.Fatalf("%s exited: %s", p.ID, cause)
	}
	p.Kill()
	r.must(p.Start())
}
