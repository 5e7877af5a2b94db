package system_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/raftlog"
)

const roundTrip = 20 * time.Millisecond

// ranged returns the tablet of the first range.
func (r *registers) ranged() raftlog.GroupID {
	t, _ := r.Nodes["n1"].Catalog.Snapshot().Table("ranged")
	return raftlog.GroupID(t.Partitions[0].Tablets[0])
}

// took returns the duration of a request to the table ranged.
func (r *registers) took(node, path, body string) time.Duration {
	began := time.Now()
	if w := r.Serve(r.T.Context(), node, http.MethodPost, "/api/v1/tables/ranged/"+path, body); w.Code != http.StatusOK {
		r.T.Errorf("%s on %s: %s", path, node, w.Body)
	}
	return time.Since(began)
}

const oneRow, oneKey = `{"id":0,"value":1}`, `{"keys":[{"id":0}]}`

func TestRoundTrips(t *testing.T) {
	for _, shape := range [][2]int{{3, 3}, {5, 3}, {5, 5}} {
		t.Run(fmt.Sprint(shape), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := start(t, shape[0], shape[1], 1)
				defer r.StopAll()
				time.Sleep(30 * time.Second) // until the leaders are balanced
				r.Net.SetLatency(0, 0)
				for _, from := range r.IDs() {
					for _, to := range r.IDs() {
						r.Net.SetDistance(from+":7401", to+":7401", roundTrip/2)
					}
				}
				for _, id := range r.IDs() {
					r.checkRoundTrips(id)
				}
			})
		})
	}
}

func (r *registers) checkRoundTrips(id string) {
	n := r.Nodes[id]
	get, put, command := 1, 2, 2
	if g := n.Raft.Group(r.ranged()); g == nil {
		get = 3 // the leader, its quorum, and the row
	} else if g.IsLeader() {
		put = 1
	}
	group, _ := n.Catalog.Snapshot().Tablet(catalog.SystemTablet)
	voters := slices.DeleteFunc(slices.Clone(group.Replicas), func(m catalog.Replica) bool { return !m.Voter })
	if own, _ := group.Replica(n.Member()); n.System.Leads() || own.Voter && len(voters) == 3 {
		command = 1
	}
	check := func(name string, want int, request func(i int) time.Duration) {
		var times []time.Duration
		for i := range 5 {
			times = append(times, request(i))
		}
		slices.Sort(times)
		if got := int(times[2].Round(roundTrip) / roundTrip); got != want {
			r.T.Errorf("%s on %s: got %d round trips (%v), want %d", name, id, got, times, want)
		}
	}
	check("get", get, func(int) time.Duration { return r.took(id, "get", oneKey) })
	check("put", put, func(int) time.Duration { return r.took(id, "rows", oneRow) })
	check("put with a source", put+2*command, func(i int) time.Duration {
		return r.took(id, fmt.Sprintf("rows?source=%s&sequence=%d", id, i), oneRow)
	})
}

// The leader of five voters leaves the confirmation to the reader, which must not skip it.
func TestMinorityConfirmsNoRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, 5, 5, 1)
		defer r.StopAll()
		time.Sleep(30 * time.Second)
		followers := slices.DeleteFunc(r.IDs(), func(id string) bool { return r.Nodes[id].System.Leads() })
		confirms := func() bool {
			return r.Nodes[followers[0]].System.ReadIndex(t.Context(), 0, []catalog.TabletID{catalog.CurrentView})[0] != 0
		}
		r.AwaitThat("a read is confirmed", confirms)
		for _, id := range followers[1:] {
			r.Isolate(id, true)
			defer r.Isolate(id, false)
		}
		if confirms() {
			t.Error("two of five voters confirmed a read")
		}
	})
}
