//go:build external

package scale

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/test/internal/rig"
)

const (
	mib          = 1 << 20
	backlogMax   = 2_000_000        // records that the generator may be ahead of the nodes
	timeout      = 15 * time.Minute // for any one step, on an overloaded machine
	pollInterval = time.Second
)

const definitionText = `tables: [{name: t, %s}]
connectors: [{name: c, edition: 2, consumer_group: %[2]s, topics: [%[2]s], table: t, %s}]
`

// setup describes a cluster with one table, t, that has a replica on each node.
type setup struct {
	name      string // of the folder, the topic and the consumer group
	binary    string
	replicas  int
	memoryMiB int
	table     string // its keys in YAML, without the name
	connector string // its keys in YAML that say how it writes; "" means upserts
	workload  workload
	batch     int64 // records in a Kafka batch; 0 means batchRecords

	spaceMiB    int    // of each node's data directory; 0 means no limit
	destination string // a further element of node.destinations in YAML, or ""
}

// run is a running setup.
type run struct {
	setup
	*rig.Cluster
	t       *testing.T
	topic   *topic
	report  *os.File
	began   time.Time
	history history
	putRows int64 // written by put so far
}

// begin starts the nodes and the sampler, and returns when the cluster is healthy.
func begin(t *testing.T, s setup) *run {
	dir, err := filepath.Abs(filepath.Join(*outFlag, s.name))
	rig.Check(t, err)
	rig.Check(t, os.RemoveAll(dir))
	rig.Check(t, os.MkdirAll(dir, 0o755))
	r := &run{setup: s, t: t, topic: newTopic(t, s.name), began: time.Now()}
	r.report, err = os.Create(filepath.Join(dir, "report.txt"))
	rig.Check(t, err)
	definition := fmt.Sprintf(definitionText, s.table, s.name, cmp.Or(s.connector, "write: upsert, on_bad_record: fail"))
	destinations := []string{strconv.Quote(dir)}
	if s.destination != "" {
		destinations = append(destinations, s.destination)
	}
	r.Cluster = rig.NewCluster(t, rig.Options{Binary: s.binary, Dir: dir, Name: "scale", Nodes: s.replicas,
		Memory: fmt.Sprint(s.memoryMiB, "MiB"), Destinations: destinations, Kafka: brokerAddr, Definition: definition})
	for _, n := range r.Nodes {
		n.Prefix = []string{"env", "-u", "GOGC", "-u", "GOMEMLIMIT"} // settings for the build must not reach the nodes
		if s.spaceMiB > 0 {
			r.limitSpace(n)
		}
	}
	t.Cleanup(r.close)
	r.logf("%s at size %g, in %s", s.binary, *sizeFlag, dir)
	r.Start(r.t, r.Nodes...)
	r.await("a healthy cluster", r.healthy)
	r.startSampler()
	return r
}

func (r *run) close() {
	r.Close()
	for _, n := range r.Nodes {
		if !*keepFlag {
			rig.Check(r.t, os.RemoveAll(n.Data))
		}
	}
	rig.Check(r.t, r.report.Close())
}

func (r *run) file(name string) string { return filepath.Join(r.Dir, name) }

func (r *run) kill(n *rig.Node) {
	r.history.account(r.Nodes)
	rig.Check(r.t, r.Exited())
	n.Kill()
}

func (r *run) stop(n *rig.Node) error {
	r.history.account(r.Nodes)
	return n.Node.Stop(time.Minute)
}

// client returns a client of the first running node.
func (r *run) client() *api.Client {
	return &api.Client{Server: r.Any().HTTP, HTTP: &http.Client{Timeout: 2 * timeout}}
}

func (r *run) query(path string, out any) error {
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
	defer cancel()
	return r.client().Get(ctx, "/api/v1/"+path, nil, out)
}

func (r *run) status() (s api.Status, err error) {
	err = r.query("status", &s)
	return s, err
}

func (r *run) healthy() error {
	s, err := r.status()
	if err == nil && !s.Healthy {
		return errors.New(strings.Join(s.Reasons, "; "))
	}
	return err
}

// command runs an idempotent nyala command until it succeeds.
func (r *run) command(args ...string) {
	r.await("nyala "+strings.Join(args, " "), func() error {
		ctx, cancel := context.WithTimeout(r.t.Context(), timeout)
		defer cancel()
		out, err := r.Any().Run(ctx, args...)
		return rig.Expect(err == nil, "%w: %s", err, out)
	})
}

func (r *run) flush() { r.command("tablet", "flush", "t") }

func (r *run) alter(table string) {
	rig.Check(r.t, os.WriteFile(r.file("table.yaml"), fmt.Appendf(nil, "tables: [{name: t, %s}]\n", table), 0o644))
	r.command("apply", r.file("table.yaml"), "--add", "--yes")
}

// produce returns when the topic has received total records since its creation.
func (r *run) produce(total int64) {
	for r.topic.sent < total {
		r.awaitStored(r.topic.sent - backlogMax)
		rig.Check(r.t, r.topic.send(r.t.Context(), r.workload, min(cmp.Or(r.batch, batchRecords), (total-r.topic.sent)/partitions)))
	}
}

// ingest is produce, but also waits until the records are stored.
func (r *run) ingest(total int64) {
	r.produce(total)
	r.awaitStored(total)
	r.sample()
}

func (r *run) awaitStored(want int64) {
	if r.history.stored() >= want {
		return
	}
	r.await("ingestion", func() error {
		offsets, err := r.offsets()
		if got := r.history.stored(); err == nil && got < want {
			return fmt.Errorf("%d records are stored, want %d: %+v", got, want, offsets)
		}
		return err
	})
}

// offsets queries the connector's progress, and records it.
func (r *run) offsets() (offsets []api.Offset, err error) {
	err = r.query("offsets", &offsets)
	r.history.advance(offsets)
	return offsets, err
}

// poll returns the last error of a condition that is not met in time. A node's exit ends the test.
func (r *run) poll(what string, limit time.Duration, condition func() error) error {
	logged := time.Now()
	w := rig.Wait{Timeout: limit, Every: pollInterval, Abort: r.Exited}
	err := w.Until(r.t.Context(), func(context.Context) error {
		err := condition()
		if err != nil && time.Since(logged) > time.Minute {
			logged = time.Now()
			fmt.Print(r.line("waiting (%s): %.500v", what, err))
		}
		return err
	})
	if exit, ok := errors.AsType[*launch.Exit](err); ok {
		r.check(false, "%v\n%s", exit, exit.Node.Tail(20))
		r.t.FailNow()
	}
	return err
}

// await waits for a condition without which the test cannot continue.
func (r *run) await(what string, condition func() error) {
	if err := r.poll(what, timeout, condition); err != nil {
		r.check(false, "waiting for %s: %v", what, err)
		r.t.FailNow()
	}
}

// eventually checks that a claim becomes true.
func (r *run) eventually(claim string, condition func() error) bool {
	err := r.poll(claim, timeout, condition)
	if err != nil {
		claim += ": " + err.Error()
	}
	r.check(err == nil, "%s", claim)
	return err == nil
}

// check reports a result. The test continues after a failure, so that it reports all figures.
func (r *run) check(ok bool, format string, args ...any) {
	verdict := "ok: "
	if !ok {
		verdict = "FAILED: "
		r.t.Fail()
	}
	r.logf("%s%s", verdict, fmt.Sprintf(format, args...))
}

func (r *run) atMost(figure string, got, limit float64) {
	r.check(got > 0 && got <= limit, "%s: %.2f, limit %.2f", figure, got, limit) // 0 means that it was not measured
}

// checkEnd checks the health, and the peak memory of all processes so far.
func (r *run) checkEnd() {
	r.eventually("the cluster is healthy", r.healthy)
	r.atMost("peak resident MiB", r.sample().peakMiB, 1.1*float64(r.memoryMiB))
}

func (r *run) logf(format string, args ...any) {
	line := r.line(format, args...)
	fmt.Print(line)
	if _, err := r.report.WriteString(line); err != nil {
		r.t.Error(err)
	}
}

func (r *run) line(format string, args ...any) string {
	return fmt.Sprintf("%s %4.0fs %s\n", r.name, time.Since(r.began).Seconds(), fmt.Sprintf(format, args...))
}
