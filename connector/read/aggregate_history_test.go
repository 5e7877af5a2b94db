package read_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/store/batch"
)

// withColdReadings has two nodes that have just started. All ranges sleep, and the two oldest are cold.
func withColdReadings(t *testing.T, key string, test func(*readings, *clustertest.ColdFaults)) {
	faults := &clustertest.ColdFaults{}
	withReadings(t, readingsLayout{nodes: 2, key: key, sleepAfter: 10 * time.Second, cold: faults}, func(r *readings) {
		r.AwaitCold("events", 4)
		r.restart()
		test(r, faults)
	})
}

// restart empties all caches.
func (r *readings) restart() {
	for _, node := range r.IDs() {
		r.Stop(node)
	}
	r.StartAll()
	r.AwaitHealthy("n1")
	r.awaitClosed() // the nodes' own jobs may have opened some
}

// awaitClosed waits until no sleeping tablet is open.
func (r *readings) awaitClosed() {
	r.AwaitThat("the sleeping tablets are closed", func() bool {
		time.Sleep(time.Second)
		return r.openSleepers() == 0
	})
}

func (r *readings) openSleepers() (n int) {
	for _, node := range r.Nodes {
		open, _ := node.Replicas.Counts()
		n += open
	}
	return n
}

func TestRefreshOfAHistoryOpensNoSleepingTablet(t *testing.T) {
	withColdReadings(t, byTime, func(r *readings, faults *clustertest.ColdFaults) {
		totals := r.panels()[2]
		window := r.between(totals, "at", 700, readingsEnd)
		r.check("n1", totals, r.values)
		r.check("n1", window, r.values)
		if faults.Reads.Load() == 0 || r.openSleepers() == 0 {
			r.T.Fatal("the first runs have read no cold tablet")
		}
		r.awaitClosed()

		// The second node has not received these requests, but has aggregated its own tablets for them.
		reads := faults.Reads.Load()
		for _, node := range r.IDs() {
			r.check(node, totals, r.values)
			r.check(node, window, r.values)
			r.check(node, r.between(totals, "at", -10, readingsEnd+10), r.values)
		}
		if got := faults.Reads.Load() - reads; got != 0 || r.openSleepers() != 0 {
			r.T.Errorf("got %d reads of cold storage and %d open tablets, want none", got, r.openSleepers())
		}

		// A late row changes what the tablet has when it sleeps again.
		r.put([]readingKey{{minute: 1, device: 9}}, func() int { return 1000 })
		r.AwaitCold("events", 4)
		r.check("n1", totals, r.values)
	})
}

func TestCountsAndExtremesReadNoColdFile(t *testing.T) {
	for _, key := range []string{byTime, byDevice} {
		withColdReadings(t, key, func(r *readings, faults *clustertest.ColdFaults) {
			reads := faults.Reads.Load()
			for _, c := range []struct {
				query, want string
				openMax     int
			}{
				{"aggregate=count", fmt.Sprint(len(r.values)), 0},
				{"aggregate=count&where=at>='" + r.timeOf(dayMinutes) + "'", fmt.Sprint(len(r.values) * 2 / 3), 0},
				{"aggregate=max(at)", r.timeOf(readingsEnd - 4), 4},
				{"aggregate=min(at),max(at)", r.timeOf(0) + "," + r.timeOf(readingsEnd-4), 6},
				{"aggregate=max(device)", "2", 10},
			} {
				_, got := getRows(r.Cluster, "n1", c.query+"&format=csv")
				if !strings.HasSuffix(got, "\n"+c.want+"\n") || faults.Reads.Load() != reads || r.openSleepers() > c.openMax {
					r.T.Errorf("key %s, %s: got %q, %d reads of cold storage and %d open tablets, want %s, none and at most %d",
						key, c.query, got, faults.Reads.Load()-reads, r.openSleepers(), c.want, c.openMax)
				}
			}
		})
	}
}

// exceedsColdBytes reports whether a read on a node fails for its limit.
func (r *readings) exceedsColdBytes(node string, q query.Request, bytesMax int64) bool {
	r.T.Helper()
	q.ColdBytesMax = bytesMax
	rows, err := r.Nodes[node].Reader.Rows(r.T.Context(), "events", q)
	if err == nil {
		err = errors.Join(read.Each(rows.Stream, func(*batch.Batch) error { return nil }), rows.Stream.Close())
	}
	if failure, ok := errors.AsType[*web.Error](err); ok && failure.Code == "too_many_cold_bytes" {
		return true
	}
	r.Must(err)
	return false
}

func TestReadFailsBeforeItExceedsItsColdBytes(t *testing.T) {
	withColdReadings(t, byTime, func(r *readings, faults *clustertest.ColdFaults) {
		cold := r.ColdTablets("n1", "events")
		groups := query.Request{GroupBy: []string{"name"}, Aggregate: []string{"max(props)"}}
		ordered := query.Request{Order: query.OrderKey}

		// The tablet is local for one node, and remote for the other.
		reads := faults.Reads.Load()
		for _, q := range []query.Request{{}, ordered, groups} {
			for _, node := range r.IDs() {
				q.Tablet = uint64(cold[0].ID)
				if !r.exceedsColdBytes(node, q, 10) || faults.Reads.Load() != reads {
					r.T.Errorf("%+v on %s: want too_many_cold_bytes before any read of cold storage", q, node)
				}
			}
		}
		if newest := (query.Request{Order: query.OrderKeyDesc, Limit: 10}); r.exceedsColdBytes("n1", newest, 1) {
			r.T.Error("the newest rows count as cold")
		}

		// Tablets on all nodes count together, and only with the columns that are read.
		least := int64(1)
		for r.exceedsColdBytes("n1", query.Request{Tablet: uint64(cold[0].ID)}, least) {
			least += least/4 + 1
		}
		if least > 2*cold[0].Asleep.Cold {
			r.T.Errorf("a tablet of %d cold bytes needs a limit of %d", cold[0].Asleep.Cold, least)
		}
		if !r.exceedsColdBytes("n1", query.Request{}, 5*least/2) || r.exceedsColdBytes("n1", query.Request{}, 5*least) {
			r.T.Errorf("four tablets do not need about four times the %d bytes of one", least)
		}
		if r.exceedsColdBytes("n1", query.Request{Columns: []string{"device"}}, 2*least) {
			r.T.Error("one small column needs as much as all")
		}

		if r.exceedsColdBytes("n1", groups, 5*least) || r.exceedsColdBytes("n1", groups, 1) {
			r.T.Error("groups from the cache count as cold")
		}
	})
}
