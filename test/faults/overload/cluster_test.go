//go:build external && linux

package overload

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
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

const definition = `tables:
  - name: events
    columns:
      - {name: tenant, type: int32}
      - {name: id, type: int64}
      - {name: payload, type: string}
    primary_key: [tenant, id]
    hash: {columns: [tenant], buckets: %d}
connectors:
  - {name: events, topics: [events], table: events, format: json}
`

// world is a broker and the nodes of a cluster, each a process.
type world struct {
	*rig.Cluster
	t      *testing.T
	broker *brokerProcess
}

type setting struct {
	nodes, partitions, buckets int
	memory                     string
	args                       []string // of the last node
}

func newWorld(t *testing.T, s setting) *world {
	binary := rig.Must(os.Executable())
	b, err := startBroker(binary, s.partitions)
	rig.Check(t, err)
	t.Cleanup(b.close)
	c := rig.NewCluster(t, rig.Options{Binary: binary, Dir: os.Getenv("NYALA_OVERLOAD_DIR"), Nodes: s.nodes, Memory: s.memory,
		Kafka: b.address, Definition: fmt.Sprintf(definition, s.buckets)})
	c.Nodes[s.nodes-1].Args = s.args
	for _, n := range c.Nodes {
		n.Args, n.Env = append(n.Args, "-heap", filepath.Join(c.Dir, n.ID)), []string{roleVariable + "=node"}
	}
	c.Start(t, c.Nodes...)
	return &world{c, t, b}
}

func (w *world) client(node int) *api.Client {
	return &api.Client{Server: w.Nodes[node].HTTP, HTTP: &http.Client{Timeout: 5 * time.Minute}}
}

// await polls the status every half second until ok accepts it. A node that has exited fails the
// test.
func (w *world) await(what string, limit time.Duration, ok func(s *api.Status) bool) {
	w.t.Helper()
	tick := 0
	err := rig.Wait{Timeout: limit, Every: 500 * time.Millisecond, Abort: w.Exited}.Until(w.t.Context(), func(ctx context.Context) error {
		var s api.Status
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		err := w.client(0).Get(ctx, "/api/v1/status", nil, &s)
		if err == nil && ok(&s) {
			return nil
		}
		figures := w.figures(&s, err)
		tick++
		if tick%10 == 1 {
			w.t.Logf("%s: %s", what, figures)
		}
		return errors.New(figures)
	})
	if err != nil {
		w.t.Fatalf("%s: %v", what, err)
	}
}

func (w *world) figures(s *api.Status, err error) string {
	var b strings.Builder
	if err != nil {
		fmt.Fprintf(&b, "%v; ", err)
	}
	for _, c := range s.Connectors {
		fmt.Fprintf(&b, "%s %s %d partitions lag %d; ", c.State, c.Reason, len(c.Partitions), c.LagRecords)
	}
	for i, n := range w.Nodes {
		rss, peak := launch.Resident(n.PID())
		fmt.Fprintf(&b, "%s %d MiB, peak %d", n.ID, rss>>20, peak>>20)
		if i < len(s.Nodes) {
			fmt.Fprintf(&b, ", used %d of %d; ", s.Nodes[i].MemoryUsed>>20, s.Nodes[i].MemoryLimit>>20)
		}
	}
	return b.String()
}

func lag(s *api.Status) (n int64) {
	for _, c := range s.Connectors {
		n += c.LagRecords
		for _, p := range c.Partitions {
			if p.End < 0 { // not known yet
				n++
			}
		}
	}
	return n
}

func partitions(s *api.Status) (n int) {
	for _, c := range s.Connectors {
		n += len(c.Partitions)
	}
	return n
}

// checkRows checks that the table contains every id below count exactly once, and nothing else.
func (w *world) checkRows(count int64) {
	w.t.Helper()
	res, err := w.client(0).Do(w.t.Context(), http.MethodGet, "/api/v1/tables/events/rows", url.Values{"columns": {"id"},
		"format": {"csv"}}, nil)
	if err != nil {
		w.t.Fatal(err)
	}
	defer res.Body.Close()
	seen, rows := make([]bool, count), int64(0)
	lines := bufio.NewScanner(res.Body)
	lines.Scan() // the header line
	for lines.Scan() {
		id, err := strconv.ParseInt(lines.Text(), 10, 64)
		switch {
		case err != nil || id < 0 || id >= count:
			w.t.Fatalf("row %q, want an id below %d", lines.Text(), count)
		case seen[id]:
			w.t.Fatalf("id %d is there twice", id)
		}
		seen[id] = true
		rows++
	}
	if err := errors.Join(lines.Err(), failure(res)); err != nil {
		w.t.Fatalf("after %d rows: %v", rows, err)
	}
	if rows != count {
		w.t.Fatalf("got %d rows, want %d", rows, count)
	}
}

func failure(res *http.Response) error {
	if text := res.Trailer.Get(api.ErrorTrailer); text != "" {
		return errors.New(text)
	}
	return nil
}

// checkMemory checks that each node's peak memory is within limit plus 10 %.
func (w *world) checkMemory(limit int64) {
	w.t.Helper()
	for _, n := range w.Nodes {
		_, peak := launch.Resident(n.PID())
		if peak == 0 {
			w.t.Fatalf("%s: its peak memory is unknown", n.ID)
		}
		w.t.Logf("%s: at most %d MiB resident, want %d MiB or less", n.ID, peak>>20, (limit+limit/10)>>20)
		if peak > limit+limit/10 {
			w.t.Errorf("%s: %d bytes were resident, want %d or less", n.ID, peak, limit+limit/10)
		}
	}
}
