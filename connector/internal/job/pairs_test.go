package job_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

// feature is something that can be in progress while another happens.
type feature struct {
	name    string
	kinds   []catalog.JobKind // the jobs that it runs
	nodes   int               // that it needs; 0 means 1
	config  []string          // pairs of old and new text in worldConfig
	setup   func(*world)      // before the nodes start
	prepare func(*world)      // before either feature of a pair begins

	// A feature is either a request, which is held at a failpoint that it has passed skip times, and
	// repeated until it succeeds; or it has its own way to be in progress; or it is permanent.
	request func(context.Context, *world) error
	point   string
	skip    int
	around  func(w *world, meanwhile func())

	// holds reports whether the state that the other feature must meet is there. Such a feature is
	// the outer one by default.
	holds func(*world) bool
}

func (f *feature) permanent() bool { return f.request == nil && f.around == nil }

// requestLimit ends a request that waits for the feature around it.
const requestLimit = 90 * time.Second

// during calls meanwhile while the feature is in progress, or after it was rejected. It reports which.
func (f *feature) during(w *world, meanwhile func()) (overlapped bool) {
	if f.permanent() {
		meanwhile()
		return true
	}
	if f.around != nil {
		f.around(w, meanwhile)
		return true
	}
	fired, release := w.holdAt(f.point, f.skip)
	defer release()
	result := make(chan error, 1)
	go func() { result <- w.try(f.request) }()
	var err error
	select {
	case <-fired:
		overlapped = true
		meanwhile()
		release()
		err = <-result
	case err = <-result:
		release()
		meanwhile()
	}
	w.repeatLater(err, f.request)
	return overlapped
}

func (w *world) try(request func(context.Context, *world) error) error {
	ctx, cancel := context.WithTimeout(w.T.Context(), requestLimit)
	defer cancel()
	return request(ctx, w)
}

// repeatLater does what a user does with a request that has failed.
func (w *world) repeatLater(err error, request func(context.Context, *world) error) {
	if err != nil {
		w.T.Log("to be repeated:", err)
		w.later = append(w.later, func() error { return w.try(request) })
	}
}

// finish repeats the failed requests, and compares the cluster with the model.
func (w *world) finish() {
	for round := 0; len(w.later) > 0; round++ {
		var failures []error
		w.later = slices.DeleteFunc(w.later, func(request func() error) bool {
			err := request()
			failures = append(failures, err)
			return err == nil
		})
		if err := errors.Join(failures...); err != nil && round == 5 {
			w.T.Fatalf("a request keeps failing: %v", err)
		} else if err != nil {
			time.Sleep(5 * time.Second)
		}
	}
	w.traffic()
	w.wantTable(w.table(), w.model())
	if t, _ := w.view().Table(w.table()); !t.Schema.Columns[t.Schema.Position("id")].Bloom {
		w.T.Errorf("column id of table %s has lost its Bloom filter", w.table())
	}
	var s api.Status
	ctx, cancel := context.WithTimeout(w.T.Context(), 3*time.Minute)
	defer cancel()
	err := until(ctx, "the cluster is healthy, and its jobs have ended", func() bool {
		s = w.Nodes[w.node()].Cluster.Status(w.T.Context())
		calm := !slices.ContainsFunc(s.Reasons, func(r string) bool { return !strings.Contains(r, "rejected for bad_syntax") })
		return calm && !slices.ContainsFunc(w.jobs(), func(j api.Job) bool { return j.State != api.JobScheduled })
	})
	if err != nil {
		w.T.Fatalf("%v: %q, %s", err, s.Reasons, clustertest.JSON(w.jobs()))
	}
	w.Must(w.CheckKeyedReads(w.node(), w.table(), 0))
	for _, check := range slices.Backward(w.checks) {
		check()
	}
}

// playPair runs inner while outer is in progress. Records arrive at every stage.
func playPair(t *testing.T, outer, inner *feature) {
	w := newWorld(t, max(1, outer.nodes, inner.nodes), slices.Concat(outer.config, inner.config)...)
	defer w.stop()
	for _, f := range []*feature{outer, inner} {
		if f.setup != nil {
			f.setup(w)
		}
	}
	w.begin()
	for _, f := range slices.Concat(jobs(), conditions()) { // in the order of the table
		if f.prepare != nil && (f.name == outer.name || f.name == inner.name) {
			f.prepare(w)
		}
	}
	overlapped := outer.during(w, func() {
		w.traffic()
		if outer.holds != nil && !outer.holds(w) {
			t.Errorf("%s has ended before %s begins", outer.name, inner.name)
		}
		inner.during(w, w.traffic)
	})
	if !overlapped {
		t.Errorf("%s did not reach %s", outer.name, outer.point)
	}
	w.finish()
	w.mu.Lock()
	defer w.mu.Unlock()
	points := slices.Collect(maps.Keys(w.mu.reached))
	for _, kind := range outer.kinds {
		if !slices.ContainsFunc(points, func(p string) bool { return strings.HasPrefix(p, fmt.Sprint("job.", kind, ".")) }) {
			t.Errorf("%s ran no job of kind %s", outer.name, kind)
		}
	}
}

var bothOrders = flag.Bool("pairs.all", false, "run each pair of features in both orders")

// pairs returns each pair of jobs, and of a job and a condition, as outer and inner. Without the flag
// the order alternates, so each feature has both roles. With a permanent one, the orders are the same test.
func pairs() (list [][2]*feature) {
	all := slices.Concat(jobs(), conditions())
	for a := range jobs() {
		for b := a + 1; b < len(all); b++ {
			outer, inner := &all[a], &all[b]
			if outer.permanent() || inner.holds != nil || outer.holds == nil && !inner.permanent() && (a+b)%2 == 0 {
				outer, inner = inner, outer
			}
			list = append(list, [2]*feature{outer, inner})
			if *bothOrders && !inner.permanent() {
				list = append(list, [2]*feature{inner, outer})
			}
		}
	}
	return list
}

// Whatever meets, the table ends with the rows of a model, the cluster is healthy, and no job is left.
func TestFeaturePairs(t *testing.T) {
	if testing.Short() {
		t.Skip("runs hundreds of clusters")
	}
	for _, pair := range pairs() {
		t.Run(pair[1].name+" during "+pair[0].name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { playPair(t, pair[0], pair[1]) })
		})
	}
}

func TestEachJobIsInTheTableOfPairs(t *testing.T) {
	for _, kind := range catalog.JobKinds() {
		if !slices.ContainsFunc(slices.Concat(jobs(), conditions()), func(f feature) bool { return slices.Contains(f.kinds, kind) }) {
			t.Errorf("no feature runs a job of kind %s", kind)
		}
	}
}
