package system_test

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestNoRequestWaitsForASilentNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, 5, 3, 1)
		defer r.StopAll()
		r.Net.SetLatency(time.Millisecond, time.Millisecond)
		time.Sleep(30 * time.Second)
		var lost string
		for id, n := range r.Nodes {
			r.took(id, "rows", oneRow)
			if g := n.Raft.Group(r.ranged()); g != nil && g.IsLeader() {
				lost = id
			}
		}
		others := slices.DeleteFunc(r.IDs(), func(id string) bool { return id == lost })
		r.Isolate(lost, true)
		defer r.Isolate(lost, false)

		var waiting sync.WaitGroup // their connections time out after 3 to 4 s
		for _, id := range others {
			limit := 1500 * time.Millisecond
			if r.Nodes[id].Raft.Group(r.ranged()) == nil { // it hears of no election
				limit = 2500 * time.Millisecond
			}
			for path, body := range map[string]string{"rows": oneRow, "get": oneKey} {
				waiting.Go(func() {
					if took := r.took(id, path, body); took > limit {
						t.Errorf("%s on %s waited %s for the replaced leader", path, id, took)
					}
				})
			}
		}
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if err := r.Nodes[others[0]].Peers.Post(ctx, lost, "/", nil); err == nil || time.Since(began) > 5*time.Second {
			t.Errorf("a request in flight: got %v after %s", err, time.Since(began))
		}
		waiting.Wait()

		time.Sleep(5 * time.Second)
		for _, id := range slices.Repeat(others, 2) {
			for _, q := range [][3]string{
				{http.MethodPost, "/api/v1/tables/ranged/get", oneKey},
				{http.MethodPost, "/api/v1/tables/ranged/rows", oneRow},
				{http.MethodGet, "/api/v1/tables/hashed/rows"},
				{http.MethodGet, "/api/v1/tables/hashed/rows?count=true"},
				{http.MethodGet, "/iceberg/v1/namespaces/main/tables/ranged"},
				{http.MethodGet, "/api/v1/status"},
				{http.MethodGet, "/api/v1/offsets"},
				{http.MethodGet, "/metrics"},
			} {
				time.Sleep(130 * time.Millisecond)
				began := time.Now()
				w := r.Serve(t.Context(), id, q[0], q[1], q[2])
				if took := time.Since(began); w.Code != http.StatusOK || took > 400*time.Millisecond {
					t.Errorf("%s on %s: got %d after %s", q[1], id, w.Code, took)
				}
			}
		}
	})
}
