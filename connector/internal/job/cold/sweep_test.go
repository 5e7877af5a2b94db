package cold_test

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/cluster/diskspace"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/cold"
	"nyala/store/vfs"
)

// awaitGone waits until objects are deleted.
func (w *world) awaitGone(objects []string) {
	w.T.Helper()
	isOld := func(name string) bool { return slices.Contains(objects, name) }
	for began := time.Now(); slices.ContainsFunc(w.objects(), isOld); time.Sleep(10 * time.Second) {
		if time.Since(began) > 4*grace {
			w.T.Fatalf("got the objects %q, want none of %q; status %q", w.objects(), objects, w.problems())
		}
	}
}

// wantKept expects objects to exist after some time.
func (w *world) wantKept(objects []string, after time.Duration) {
	w.T.Helper()
	time.Sleep(after)
	if got := w.objects(); slices.ContainsFunc(objects, func(name string) bool { return !slices.Contains(got, name) }) {
		w.T.Fatalf("got the objects %q, want all of %q", got, objects)
	}
}

// oldestObjects returns those of the oldest range.
func (w *world) oldestObjects() []string {
	folder := fmt.Sprint(w.OldestTablet("n1").ID)
	return slices.DeleteFunc(w.objects(), func(name string) bool { return path.Base(path.Dir(name)) != folder })
}

// replaceOldestObjects returns the objects of the oldest range, and compacts it.
func (w *world) replaceOldestObjects() []string {
	replaced := w.oldestObjects()
	w.send(0, "late", idOn(oldDays-1, 1))
	w.awaitRows("n1")
	w.AwaitThat("the replaced row has left the history", func() bool {
		time.Sleep(10 * time.Second)
		var done api.TabletWork
		w.Must(w.CallNode("n1", http.MethodPost, fmt.Sprint("/api/v1/tablets/", w.OldestTablet("n1").ID, "/compact"), nil, &done))
		return done.Done && done.After.DeadRows == 0
	})
	return replaced
}

func TestReplacedObjectsStayWhileAReplicaNeedsThem(t *testing.T) {
	withColdRows(t, 3, func(w *world) {
		w.Stop("n3")
		replaced := w.replaceOldestObjects()
		w.wantKept(replaced, 3*grace)
		w.Start("n3")
		w.awaitGone(replaced)
		w.restart()
		w.AwaitHealthy("n1")
		w.wantRows()
	})
}

// A replica that joins may have copied a manifest before its sender answered.
func TestSweepStartsOverWhenTheReplicasChange(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	withColdRows(t, 3, func(w *world) {
		holdSweep := func() *clustertest.Trap {
			trap := &clustertest.Trap{Point: cold.PointProven, Hold: make(chan struct{})}
			w.ArmTrap(trap)
			return trap
		}
		first := holdSweep()
		replaced := w.replaceOldestObjects()
		if !first.Await(5 * grace) {
			t.Fatal("nothing is swept")
		}
		follower := "n3"
		if w.Nodes[follower].System.Leads() {
			follower = "n2"
		}
		w.StartWith(follower, clustertest.NewDisk(vfs.NewMem()))
		w.AwaitThat("it has a replica", func() bool { _, has := w.OldestTablet("n1").Replica(w.Nodes[follower].Member()); return has })
		second := holdSweep()
		close(first.Hold)
		if !second.Await(5 * grace) {
			t.Fatal("the proof is not repeated")
		}
		close(second.Hold)
		w.awaitGone(replaced)
	})
}

func TestReplacedObjectsStayForTheGrace(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		replaced := w.replaceOldestObjects()
		w.wantKept(replaced, grace-10*time.Second)
		w.awaitGone(replaced)
	})
}

func TestDroppedRangesAndTablesAreDeletedAfterTheGrace(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		expired := w.oldestObjects()
		w.Apply(withRange("retain: 90h, cold: " + setting))
		w.AwaitThat("the range is dropped", func() bool { return len(w.Nodes["n1"].Catalog.Snapshot().ColdStores[0].Tombstones) > 0 })
		w.wantKept(expired, grace-10*time.Second)
		w.awaitGone(expired)
		rest := w.objects()
		if len(rest) != 2*(oldDays-1) {
			t.Fatalf("got the objects %q", rest)
		}
		w.dropTable()
		w.wantKept(rest, grace-10*time.Second)
		w.awaitGone(rest)
	})
}

func (w *world) purge(id int) api.Deletion {
	w.T.Helper()
	q := api.DeleteRequest{Where: []string{fmt.Sprint("id = ", id)}, Purge: true}
	d, err := clustertest.RequestDelete(w.T.Context(), w.AsAdmin("n1", true), "events", q)
	w.Must(err)
	delete(w.texts, id)
	return d
}

func TestPurgeDeletesTheObjectsOfItsRows(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	withColdRows(t, 3, func(w *world) {
		for n, obstacle := range []struct {
			begin, end func()
			text       string
		}{
			{func() {}, func() {}, ""},
			{func() { w.Stop("n3") }, func() { w.Start("n3"); w.AwaitHealthy("n1") }, "because node n3"},
			{func() { w.failOperation("Sweep") }, func() { w.faults.Set(nil) }, clustertest.ErrColdDown.Error()},
		} {
			withRow := w.oldestObjects()
			obstacle.begin()
			d := w.purge(idOn(oldDays-1, n))
			if obstacle.text != "" {
				if d.Complete || !strings.Contains(fmt.Sprint(d.Remaining), obstacle.text) {
					t.Fatalf("got %+v, want %q", d, obstacle.text)
				}
				obstacle.end()
				d = w.purge(idOn(oldDays-1, n))
			}
			if got := w.oldestObjects(); !d.Complete || len(got) != 2 || slices.Contains(withRow, got[0]) {
				t.Fatalf("got %+v and the objects %q, want others than %q", d, got, withRow)
			}
			w.wantRows()
		}
	})
}

func TestPurgeNeedsSpaceForItsColdTablets(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		w.FillDisk("n1", w.Nodes["n1"].Replicas.Log.RetireBytes()+w.objectBytes()/2)
		time.Sleep(2 * diskspace.Interval)
		q := api.DeleteRequest{Where: []string{"id >= 3000"}, Purge: true}
		_, err := clustertest.RequestDelete(w.T.Context(), w.AsAdmin("n1", true), "events", q)
		if err == nil || !strings.Contains(err.Error(), "free some space") {
			t.Errorf("got %v", err)
		}
	})
}

func TestBackupIsIndependentOfColdStorage(t *testing.T) {
	for name, to := range map[string]string{"to the disks": "", "to cold storage": "/lake/other"} {
		t.Run(name, func(t *testing.T) {
			withColdRows(t, 3, func(w *world) {
				w.BackUp(clustertest.Vault)
				w.ReplaceCluster(3)
				for _, name := range w.objects() {
					w.Must(w.Shared.Remove(name))
				}
				w.WantNoRestore(api.RestoreRequest{ColdTo: "/elsewhere"}, "node.destinations")
				w.Restore(api.RestoreRequest{ColdTo: to})
				w.awaitRows("n1")
				if stubs := w.localFiles("n2", ".cold"); to != "" && (len(stubs) != oldDays || len(w.ColdObjects(to)) != 2*oldDays) {
					t.Errorf("got the stubs %q and the objects %q", stubs, w.ColdObjects(to))
				}
				w.AwaitCold("events", oldDays)
				w.wantRows()
			})
		})
	}
}

func TestRestoredTableSharesNoObject(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		own := w.objects()
		w.BackUp(clustertest.Vault)
		w.Restore(api.RestoreRequest{Table: "events", As: "old", ColdTo: clustertest.ColdTo})
		w.AwaitCold("old", oldDays)
		w.dropTable()
		w.awaitGone(own)
		w.restart()
		w.AwaitThat("the restored table has all rows", func() bool { return w.compare("n1", "old") == nil })
	})
}
