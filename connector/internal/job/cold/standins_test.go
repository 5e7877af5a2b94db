package cold_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

// denyAccess makes all requests of one node fail, at once or at their deadline.
func (w *world) denyAccess(node string, hangs bool) {
	w.faults.Set(func(ctx context.Context, r clustertest.ColdRequest) error {
		if r.Node != node {
			return nil
		}
		if hangs {
			<-ctx.Done()
		}
		return errors.New("Access Denied")
	})
}

// leadersDuring returns the successive leaders of a tablet.
func (w *world) leadersDuring(period time.Duration, id catalog.TabletID) (leaders []string) {
	for began := time.Now(); time.Since(began) < period; time.Sleep(100 * time.Millisecond) {
		for name, n := range w.Nodes {
			if g := n.Replicas.Group(id); g != nil && g.IsLeader() {
				leaders = append(leaders, name)
			}
		}
	}
	return slices.Compact(leaders)
}

// withAwakeColdRows is withColdRows on three nodes with empty caches, whose oldest tablet stays awake.
func withAwakeColdRows(t *testing.T, test func(*world, *catalog.Tablet)) {
	withColdRows(t, 3, func(w *world) {
		w.SleepAfter = time.Hour
		w.restart()
		w.AwaitHealthy("n1")
		w.send(0, "wakes it", idOn(oldDays-1, 500))
		w.AwaitDecided("n1", oldDays*rowsPerDay+4)
		test(w, w.OldestTablet("n1"))
	})
}

func TestOthersServeANodeWithoutAccess(t *testing.T) {
	for name, hangs := range map[string]bool{"errors": false, "no responses": true} {
		t.Run(name, func(t *testing.T) {
			withAwakeColdRows(t, func(w *world, tablet *catalog.Tablet) {
				denied := tablet.Leader
				w.denyAccess(denied, hangs)

				// The first read is also the first sign of the fault.
				id := idOn(oldDays-1, 1)
				key := fmt.Sprintf(`{"keys":[{"at":%d,"id":%d}]}`, clustertest.ChangeDay(dayOf(id)).UnixMicro(), id)
				got := w.Serve(w.T.Context(), denied, http.MethodPost, "/api/v1/tables/events/get", key)
				if !strings.Contains(got.Body.String(), w.texts[id]) {
					w.T.Fatalf("got %d %s", got.Code, got.Body)
				}
				if leaders := w.leadersDuring(20*time.Second, tablet.ID); len(leaders) != 2 || leaders[0] != denied {
					w.T.Fatalf("got the leaders %q, want %s and then one other", leaders, denied)
				}
				w.wantRows()
				w.Must(w.compareForEngines(denied))
				for node := range w.Nodes {
					w.mergeThrough(node, "through "+node, idOn(0, 1))
					w.mergeThrough(node, "through "+node, id)
				}
				time.Sleep(2 * time.Second) // engines read as of a full second
				w.wantRows()
				w.Must(w.compareForEngines(denied))
				if p := w.awaitProblem("reading the cold storage"); !strings.Contains(fmt.Sprint(p), denied) {
					w.T.Errorf("got %+v, want the node %s", p, denied)
				}

				w.faults.Set(nil)
				w.AwaitHealthy("n1")
				w.AwaitThat("it leads again", func() bool {
					g := w.Nodes[denied].Replicas.Group(tablet.ID)
					return g == nil || g.IsLeader()
				})
				w.wantRows()
			})
		})
	}
}

func TestBackupAvoidsANodeWithoutAccess(t *testing.T) {
	withColdRows(t, 3, func(w *world) {
		w.denyAccess("n1", false)
		w.awaitProblem("reading the cold storage")
		w.BackUp(clustertest.Vault)
	})
}

// Each node notices the start and the end of an outage at another time.
func TestOutageMovesNoLeader(t *testing.T) {
	withAwakeColdRows(t, func(w *world, tablet *catalog.Tablet) {
		w.faults.Fail()
		w.wantColdReadFails(tablet.Leader, "")
		defer time.AfterFunc(20*time.Second, func() { w.faults.Set(nil) }).Stop()
		if leaders := w.leadersDuring(40*time.Second, tablet.ID); len(leaders) != 1 {
			w.T.Errorf("got the leaders %q, want one", leaders)
		}
	})
}

// compareForEngines is compare for the rows that DuckDB would read through a node.
func (w *world) compareForEngines(node string) error {
	columns := w.EventsSchema(node).Columns
	rows, err := w.RowsForDuckDB(w.T.Context(), node, node, "events", columns)
	if err != nil {
		return err
	}
	all := strings.Join(rows, "\n")
	lacks := func(text string) bool { return !strings.Contains(all, text) }
	if len(rows) != len(w.texts) || slices.ContainsFunc(slices.Collect(maps.Values(w.texts)), lacks) {
		return fmt.Errorf("node %s: an engine got the rows %q, want %v", node, rows, w.texts)
	}
	return nil
}
