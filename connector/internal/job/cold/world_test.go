package cold_test

// A cluster with cold ranges, and the rows that it must have.

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
)

const (
	oldDays    = 3 // each has one tablet, which is due
	rowsPerDay = 40
	grace      = time.Minute
	setting    = "{after: 1d, to: " + clustertest.ColdTo + ", grace: 1m}"
)

type world struct {
	*clustertest.Cluster
	faults *clustertest.ColdFaults
	texts  map[int]string // the rows of the table events, by id
}

// dayOf returns how many days ago the row with an id happened.
func dayOf(id int) int { return id / 1000 }

// idOn returns the id of a row of an old day, which count from 0.
func idOn(oldDay, n int) int { return (3+oldDay)*1000 + n }

// rangedConfig has more keys in its range.
func rangedConfig(keys string) string {
	return clustertest.RetainConfig("every: 1d, ahead: 1, " + keys + "}\n    history: 1m\n    hash: {buckets: 1")
}

func newWorld(t *testing.T, nodes int, seed uint64) *world {
	config := strings.Replace(rangedConfig("cold: "+setting), "table: events", "table: events\n    write: upsert", 1) +
		"node: {destinations: [{to: /lake}]}\n"
	c := clustertest.NewOf(t, nodes, nodes, seed, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
	w := &world{Cluster: c, faults: &clustertest.ColdFaults{}, texts: map[int]string{}}
	if os.Getenv("NYALA_TEST_LOG") != "" {
		c.Log = slog.NewTextHandler(t.Output(), nil)
	}
	c.AllowVault()
	c.WrapCold, c.SleepAfter = w.faults.Wrap, 10*time.Second
	return w
}

// withRows runs a test on a cluster that has rows of today and of the old days.
func withRows(t *testing.T, nodes int, adjust func(*world), test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, nodes, 1)
		if adjust != nil {
			adjust(w)
		}
		w.StartAll()
		defer w.StopAll()
		ids := []int{0, 1, 2}
		for day := range oldDays {
			for n := range rowsPerDay {
				ids = append(ids, idOn(day, n))
			}
		}
		w.send(0, "first", ids...)
		w.awaitRows("n1")
		test(w)
	})
}

// withColdRows is withRows after the old days have moved.
func withColdRows(t *testing.T, nodes int, test func(*world)) {
	withRows(t, nodes, nil, func(w *world) {
		w.AwaitCold("events", oldDays)
		test(w)
	})
}

// send produces a record for each id.
func (w *world) send(partition int32, text string, ids ...int) {
	var values []string
	for _, id := range ids {
		w.texts[id] = fmt.Sprint(text, " ", id)
		values = append(values, fmt.Sprintf(`{"at":%d,"id":%d,"text":%q}`, clustertest.ChangeDay(dayOf(id)).UnixMilli(), id, w.texts[id]))
	}
	w.Send(partition, values...)
}

// merge changes a row's text, which needs its object. An upsert does not, because the stub of a small
// file has all its keys.
func (w *world) merge(text string, id int) {
	w.T.Helper()
	w.mergeThrough("n1", text, id)
}

func (w *world) mergeThrough(node, text string, id int) {
	w.T.Helper()
	w.texts[id] = text
	row := fmt.Sprintf(`{"at":%d,"id":%d,"text":%q}`, clustertest.ChangeDay(dayOf(id)).UnixMilli(), id, text)
	if got := w.PostUntilAnswered(node, "op=update", row); got.Error.Code != "" {
		w.T.Fatalf("got %+v", got)
	}
}

// compare returns an error unless a table has exactly the rows of the model.
func (w *world) compare(node, table string) error {
	got, err := w.Table(node, table, "text")
	if err != nil {
		return err
	}
	slices.Sort(got)
	if want := slices.Sorted(maps.Values(w.texts)); !slices.Equal(got, want) {
		return fmt.Errorf("node %s: got the %d rows %q, want the %d rows %q", node, len(got), got, len(want), want)
	}
	return nil
}

func (w *world) awaitRows(node string) {
	w.T.Helper()
	err := w.compare(node, "events")
	for began := time.Now(); err != nil && time.Since(began) < 3*time.Minute; err = w.compare(node, "events") {
		time.Sleep(time.Second)
	}
	w.Must(err)
}

// wantRows compares the rows on each node.
func (w *world) wantRows() {
	w.T.Helper()
	for node := range w.Nodes {
		w.Must(w.compare(node, "events"))
	}
}

// wantRowsAfter is wantRows at the end of a remedy.
func (w *world) wantRowsAfter(r *remedytest.Remedy) {
	w.T.Helper()
	r.WantRows("events", "text", slices.Collect(maps.Values(w.texts))...)
}

func (w *world) objects() []string { return w.ColdObjects(clustertest.ColdTo) }

// restart also empties the caches.
func (w *world) restart() {
	nodes := slices.Sorted(maps.Keys(w.Nodes))
	for _, node := range nodes {
		w.Stop(node)
	}
	for _, node := range nodes {
		w.Start(node)
	}
}

func (w *world) objectWithSuffix(suffix string) string {
	objects := w.objects()
	return objects[slices.IndexFunc(objects, func(name string) bool { return path.Ext(name) == suffix })]
}

func (w *world) objectBytes() (sum int64) {
	for _, name := range w.objects() {
		size, err := w.Shared.Stat(name)
		w.Must(err)
		sum += size
	}
	return sum
}

// localFiles returns the files with a suffix that a node has of the table events.
func (w *world) localFiles(node, suffix string) (files []string) {
	for _, p := range w.EventsTable().Partitions {
		names, _ := w.Disks[node].List(fmt.Sprintf("data/%s/tablets/%d", node, p.Tablets[0]))
		files = append(files, slices.DeleteFunc(names, func(name string) bool { return path.Ext(name) != suffix })...)
	}
	return files
}

// wantToday waits up to a minute until a query of today's rows matches the model.
func (w *world) wantToday(node string) {
	w.T.Helper()
	var want []string
	for _, id := range slices.Sorted(maps.Keys(w.texts)) {
		if dayOf(id) == 0 {
			want = append(want, fmt.Sprintf(`{"text":%q}`, w.texts[id]))
		}
	}
	q := api.ScanRequest{Columns: []string{"text"}, Where: []string{"at >= 2000-01-01T00:00:00Z"}, Order: "key"}
	got, err := w.Scan(node, "events", q)
	for began := time.Now(); err != nil || !slices.Equal(got.Rows, want); got, err = w.Scan(node, "events", q) {
		time.Sleep(time.Second)
		if time.Since(began) > time.Minute {
			w.T.Fatalf("node %s: got %q, %v, want %q; status %q", node, got.Rows, err, want, w.problems())
		}
	}
}

func (w *world) problems() []api.Problem { return w.Nodes["n1"].Cluster.Status(w.T.Context()).Problems }

// awaitProblem waits until the status is unhealthy, and returns the problem that has a text.
func (w *world) awaitProblem(text string) api.Problem {
	w.T.Helper()
	for began := time.Now(); time.Since(began) < 5*time.Minute; time.Sleep(5 * time.Second) {
		s := w.Nodes["n1"].Cluster.Status(w.T.Context())
		if i := slices.IndexFunc(s.Problems, func(p api.Problem) bool { return strings.Contains(p.Text, text) }); i >= 0 && !s.Healthy {
			return s.Problems[i]
		}
	}
	w.T.Fatalf("got the problems %+v, want %q", w.problems(), text)
	return api.Problem{}
}

func (w *world) failOperation(operation string) {
	w.faults.Set(func(_ context.Context, r clustertest.ColdRequest) error {
		if r.Operation == operation {
			return clustertest.ErrColdDown
		}
		return nil
	})
}

// withRange returns a request that replaces the further keys of the range.
func withRange(keys string) api.ApplyRequest {
	_, rest, _ := strings.Cut(rangedConfig(keys), "tables:")
	table, _, _ := strings.Cut(rest, "connectors:")
	return clustertest.Adding("tables:" + table)
}

// dropTable drops the table events, and removes it from the definition.
func (w *world) dropTable() {
	w.Apply(clustertest.Replacing("tables: []"))
	w.DropNow("n1", "events")
}
