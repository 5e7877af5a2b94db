package cold_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/store/vfs"
)

// objectOf returns the Parquet file of an old day.
func (w *world) objectOf(oldDay int) string {
	id := w.EventsTable().Partitions[oldDays-1-oldDay].Tablets[0]
	return w.ColdFilesOf("n1", id)[0].Location
}

// forget removes the first rows of an old day from the model.
func (w *world) forget(oldDay int) {
	maps.DeleteFunc(w.texts, func(id int, text string) bool {
		return dayOf(id) == dayOf(idOn(oldDay, 0)) && strings.HasPrefix(text, "first")
	})
}

func (w *world) followDropRowSet() *remedytest.Remedy {
	r := remedytest.FollowStatus(w.Cluster, "if no backup has its rows, give them up with nyala unsafe drop-rowset %s")
	r.Run("nyala unsafe drop-rowset")
	return r
}

func TestDropRowSetRejectsWhatIsNotCertainlyLost(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		object := w.objectOf(0)
		drop := "unsafe drop-rowset --yes " + object
		w.wantOutput(1, drop, "is intact")
		w.wantOutput(1, drop+"x", "no table has the object")
		w.wantOutput(1, "unsafe drop-rowset --yes "+path.Base(object), "no table has the object")
		w.faults.Set(func(_ context.Context, r clustertest.ColdRequest) error {
			if r.Operation == "Open" && strings.HasSuffix(object, r.Name) {
				return errors.New("InvalidObjectState")
			}
			return nil
		})
		w.wantOutput(1, drop, "it is not certain", "InvalidObjectState")
		w.faults.Fail()
		w.wantOutput(1, drop, "it is not certain")
		w.faults.Set(nil)

		// An empty mount point has neither the object nor the claims.
		owner := w.Nodes["n1"].Catalog.Snapshot().ColdRoot(clustertest.ColdTo) + "/owner/"
		claims, err := w.Shared.List(owner[:len(owner)-1])
		w.Must(err)
		for _, name := range claims {
			w.Must(w.Shared.Remove(owner + name))
		}
		w.Must(w.Shared.Remove(object))
		w.wantOutput(1, drop, "it is not certain")
	})
}

func TestDropRowSetNamesTheFileThatStillHasTheRows(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		files := w.ColdFilesOf("n1", w.OldestTablet("n1").ID)
		rows, keys := files[0].Location, files[1].Location
		w.Must(w.Shared.Remove(keys))
		w.wantOutput(0, "unsafe drop-rowset --dry-run "+keys, rows+" may still have the rows")
	})
}

func TestDroppedRowSetIsAGapAndTheTableWorksAgain(t *testing.T) {
	withRows(t, 1, func(w *world) { w.Config.Tables[0].History = 3 * time.Minute }, func(w *world) {
		w.AwaitCold("events", oldDays)
		object := w.objectOf(0)
		before := time.Now().UTC().Format(time.RFC3339)
		w.Must(vfs.ReplaceFile(w.Shared, object, []byte("short")))
		w.awaitProblem(object + " is corrupt")
		w.send(0, "late", idOn(0, 1))
		w.wantOutput(0, "unsafe drop-rowset --dry-run "+object, "removes 40 rows from table events", "id = 3000", "id = 3039")
		w.wantOutput(2, "unsafe drop-rowset "+object, "--yes")

		r := w.followDropRowSet()
		w.forget(0)
		w.wantRowsAfter(r)
		w.AwaitHealthy("n1")
		w.wantOutput(0, "unsafe drop-rowset --json "+object, `"rows": 40`, `"dropped": true`)
		w.wantOutput(2, "scan events --at "+before, "it has given up lost rows since")
		w.wantOutput(3, "verify events", "40 rows were given up")

		w.restart()
		w.AwaitHealthy("n1")
		w.WantWarning("n1", "table events has given up 40 rows")
		w.BackUp(clustertest.Vault)
		remedytest.Nyala(w.Cluster, "restore", "--from", clustertest.Vault, "--table", "events", "--as", "again")
		w.Must(w.compare("n1", "again"))
		time.Sleep(5 * time.Second)
		w.wantOutput(0, "gaps --json", "table events", "table again", object, "rowset_dropped")
		remedytest.Nyala(w.Cluster, "table", "drop", "again")

		delete(w.texts, idOn(0, 1))
		purge := api.DeleteRequest{Where: []string{fmt.Sprint("id = ", idOn(0, 1))}, Purge: true}
		if d, err := clustertest.RequestDelete(w.T.Context(), w.AsAdmin("n1", true), "events", purge); err != nil || d.Rows != 1 {
			t.Errorf("got %+v, %v", d, err)
		}
		w.AwaitThat("both files are deleted", func() bool {
			time.Sleep(grace / 4)
			return !slices.ContainsFunc(w.objects(), func(name string) bool { return path.Dir(name) == path.Dir(object) })
		})
		w.Apply(withRange("cold: none"))
		w.AwaitThat("the rows have returned", func() bool { return !w.EventsTable().Recalls() })
		w.wantRows()
	})
}

// An update needs the old row. A replica that has it in its cache keeps the row, and one that waits cannot.
func TestDropRowSetWhileApplyWaits(t *testing.T) {
	for name, c := range map[string]struct {
		nodes    int
		restarts bool
	}{"all replicas wait": {1, true}, "only the followers wait": {3, false}} {
		t.Run(name, func(t *testing.T) {
			var copies copyLog
			withRows(t, c.nodes, func(w *world) { w.Log = slog.NewTextHandler(&copies, nil) }, func(w *world) {
				w.AwaitCold("events", oldDays)
				object, id := w.objectOf(oldDays-1), idOn(oldDays-1, 1)
				leader := w.OldestTablet("n1").Leader
				w.faults.Set(func(_ context.Context, r clustertest.ColdRequest) error {
					if r.Node != leader && strings.HasSuffix(object, r.Name) {
						return clustertest.ErrColdDown
					}
					return nil
				})
				w.merge("late", id)
				w.Must(w.Shared.Remove(object))
				w.faults.Set(nil)
				if c.restarts {
					w.Kill("n1", 1)
					w.Start("n1")
					delete(w.texts, id)
				}
				w.awaitProblem(object + " is missing")
				w.send(0, "held back", idOn(oldDays-1, 2))
				if c.restarts {
					w.wantOutput(1, "backup create --to "+clustertest.Vault, "it lacks table events")
				}

				r := w.followDropRowSet()
				w.forget(oldDays - 1)
				w.wantRowsAfter(r)
				w.AwaitHealthy("n1")
				w.wantRows()
				if !c.restarts && !copies.seen.Load() {
					w.T.Error("no follower has copied the tablet, although only the leader could apply the update")
				}
			})
		})
	}
}

// copyLog looks for the log message of a replica that must copy its tablet.
type copyLog struct{ seen atomic.Bool }

func (l *copyLog) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "another replica has other rows") {
		l.seen.Store(true)
	}
	return len(line), nil
}
