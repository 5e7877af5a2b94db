package cold_test

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/store/vfs"
)

// awaitManifests waits until the old days sleep with current manifests.
func (w *world) awaitManifests() {
	w.T.Helper()
	w.AwaitThat("the manifests are current", func() bool {
		time.Sleep(2 * time.Second)
		view, table := w.Nodes["n1"].Catalog.Snapshot(), w.EventsTable()
		for _, t := range view.Offloaded(table) {
			if _, isDue := table.ManifestDue(t); isDue || t.Asleep == nil {
				return false
			}
		}
		return true
	})
}

func TestColdRowsAreLoadedAfterTheirOnlyReplicaIsLost(t *testing.T) {
	oneReplica := func(w *world) { w.Config.Tables[0].Replicas = 1 }
	withRows(t, 3, oneReplica, func(w *world) {
		w.AwaitCold("events", oldDays)
		purged, deleted, replaced := idOn(0, 5), idOn(1, 7), idOn(2, 9)
		remedytest.Try(w.Cluster, "delete", "events", "--where", fmt.Sprint("id = ", purged), "--purge", "--yes")
		remedytest.Nyala(w.Cluster, "delete", "events", "--where", fmt.Sprint("id = ", deleted))
		w.merge("late", replaced)
		time.Sleep(grace)
		w.AwaitCold("events", oldDays)
		w.awaitManifests()

		var requests atomic.Int64
		w.faults.Set(func(_ context.Context, r clustertest.ColdRequest) error {
			if path.Base(r.Name) == "manifest" && r.Operation == "Create" {
				requests.Add(1)
			}
			return nil
		})
		time.Sleep(5 * time.Second)
		if n := requests.Load(); n > 0 {
			t.Errorf("an idle cluster has written %d manifests", n)
		}

		node := w.OldestTablet("n1").Leader
		w.Stop(node)
		time.Sleep(time.Minute)
		remedytest.Nyala(w.Cluster, "unsafe", "recover", node)
		r := remedytest.FollowStatus(w.Cluster, "add a table with the same columns, and run nyala load NEW_TABLE %s")
		if strings.Contains(r.Text, "nyala table drop") {
			t.Errorf("got %s", r.Text)
		}
		_, tables, _ := strings.Cut(rangedConfig("cold: "+setting), "tables:")
		table, _, _ := strings.Cut(tables, "connectors:")
		r.Add("tables:" + strings.Replace(table, "name: events", "name: saved", 1))
		if got := r.Run("nyala load", "saved"); !strings.Contains(got.Stderr, "of table events, as of 2000-01-01") {
			t.Errorf("got %s", got)
		}
		maps.DeleteFunc(w.texts, func(id int, _ string) bool { return dayOf(id) == 0 || id == purged || id == deleted })
		r.WantRows("saved", "text", slices.Collect(maps.Values(w.texts))...)

		// What cannot be read is named, and a repeated load writes nothing twice.
		objects := w.objects()
		w.Must(w.Shared.Remove(path.Dir(objects[0]) + "/manifest"))
		w.Must(vfs.ReplaceFile(w.Shared, objects[len(objects)-1], []byte("other")))
		w.wantOutput(1, "load saved "+path.Dir(path.Dir(objects[0])), "manifest is missing", objects[len(objects)-1], "already loaded")
	})
}
