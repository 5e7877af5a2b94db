//go:build external

package scale

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

const hoursDefinition = `tables:
  - {name: t, columns: [{name: at, type: timestamp}, {name: id, type: int64}], primary_key: [at, id], hash: {buckets: 4},
     range: {column: at, every: 1h}}
`

const (
	hoursBuckets = 4
	hoursAPut    = 10
	rowsAnHour   = 8
)

// testMoves starts a second node beside 10,000 small tablets, most of which sleep. It prints how many of them
// move each second. That is a wall time, so only the bytes that a move writes have a limit.
func testMoves(t *testing.T) {
	dir := rig.Must(filepath.Abs(filepath.Join(*outFlag, "moves")))
	rig.Check(t, os.RemoveAll(dir))
	rig.Check(t, os.MkdirAll(dir, 0o755))
	r := &run{setup: setup{name: "moves"}, t: t, began: time.Now(), report: rig.Must(os.Create(filepath.Join(dir, "report.txt")))}
	r.Cluster = rig.NewCluster(t, rig.Options{Binary: currentBinary(t), Dir: dir, Name: "scale", Memory: "128MiB",
		Definition: hoursDefinition})
	t.Cleanup(r.close)
	r.Start(t, r.Nodes...)
	r.await("a healthy cluster", r.healthy)

	hours := max(int(10_000**sizeFlag)/hoursBuckets/hoursAPut, 1) * hoursAPut
	for first := 0; first < hours; first += hoursAPut {
		r.await("a put", func() error { return r.putHours(first) })
	}

	added := rig.Must(r.Add())
	r.command("node", "add", added.ID, "--config", r.Config)
	r.Start(t, added)
	before := r.awaitMoves("the first moves", func(n api.Node, _ api.Healing) bool { return n.Placed > 0 })
	after := r.awaitMoves("most of the moves", func(n api.Node, _ api.Healing) bool { return n.Placed-n.Joining >= hours*hoursBuckets*2/5 })

	moved := float64(after.moved - before.moved)
	r.logf("%.0f of %d tablets have moved at %.1f a second, for %.1f ms of CPU each; the machine's load is %s", moved, hours*hoursBuckets,
		moved/after.at.Sub(before.at).Seconds(), 1e3*(after.cpuSeconds-before.cpuSeconds)/moved,
		strings.Fields(string(rig.Must(os.ReadFile("/proc/loadavg"))))[0])
	r.atMost("KB written for a move", (after.written-before.written)/moved/1e3, 500)

	r.awaitMoves("the end of the moves", func(_ api.Node, h api.Healing) bool { return h.Changing == 0 })
	r.eventually("the cluster is healthy", r.healthy)
	lines, err := added.Run(t.Context(), "scan", "t", "--columns", "id", "--format", "csv")
	rows := strings.Count(string(lines), "\n") - 1
	r.check(err == nil && rows == hours*rowsAnHour, "a scan returns %d rows, want %d: %v", rows, hours*rowsAnHour, err)
}

// putHours writes the rows of hoursAPut past hours. It is idempotent.
func (r *run) putHours(first int) error {
	var rows []map[string]int64
	for hour := first; hour < first+hoursAPut; hour++ {
		for id := range int64(rowsAnHour) {
			rows = append(rows, map[string]int64{"at": r.began.Add(-time.Duration(3+hour) * time.Hour).UnixMilli(), "id": id})
		}
	}
	response, err := r.client().Do(r.t.Context(), http.MethodPost, "/api/v1/tables/t/rows", nil, rows)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

// movesSample is how many replicas the last node has received, and what all nodes have spent.
type movesSample struct {
	at                  time.Time
	moved               int
	cpuSeconds, written float64
}

// awaitMoves waits until the last node and the healing satisfy a condition.
func (r *run) awaitMoves(what string, reached func(api.Node, api.Healing) bool) (s movesSample) {
	r.await(what, func() error {
		var status api.Status
		if err := r.client().Get(r.t.Context(), "/api/v1/status", url.Values{"tablets": {api.TabletsNone}}, &status); err != nil {
			return err
		}
		last := status.Nodes[len(status.Nodes)-1]
		s = movesSample{at: time.Now(), moved: last.Placed - last.Joining}
		return rig.Expect(len(status.Nodes) > 1 && reached(last, status.Healing), "%d replicas have moved", s.moved)
	})

	s.cpuSeconds = r.history.account(r.Nodes).cpuSeconds
	for _, n := range r.Nodes {
		_, counters, _ := strings.Cut(string(rig.Must(os.ReadFile(fmt.Sprintf("/proc/%d/io", n.PID())))), "\nwrite_bytes: ")
		var bytes float64
		_, err := fmt.Sscan(counters, &bytes)
		rig.Check(r.t, err)
		s.written += bytes
	}
	return s
}
