package cold_test

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/internal/wait"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

func TestOldRangesMoveAndStayWritable(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		if files := w.localFiles("n1", rowset.ParquetSuffix); len(files) > 1 || len(w.objects()) != 2*oldDays {
			t.Fatalf("got the local files %q and the objects %q, want all but today's moved", files, w.objects())
		}
		if table := w.AwaitHealthy("n1").Tables[0]; table.ColdBytes != w.objectBytes() || table.PendingBytes != 0 {
			t.Errorf("got %+v, want %d cold bytes", table, w.objectBytes())
		}
		w.wantRows()
		w.send(0, "late", idOn(0, 1), idOn(1, 500))
		w.awaitRows("n1")
		w.AwaitThat("the late rows move too", func() bool { return len(w.objects()) == 2*(oldDays+2) })
		w.AwaitCold("events", oldDays)
		w.restart()
		w.awaitRows("n1")
	})
}

func TestOnlyReadsOfColdRowsSendRequests(t *testing.T) {
	withColdRows(t, 3, func(w *world) {
		w.BackUp(clustertest.Vault)
		for _, c := range []struct {
			what string
			do   func()
		}{
			{"a second backup", func() { w.BackUp(clustertest.Vault) }},
			{"a restart", w.restart},
			{"a new disk", func() { w.StartWith("n3", clustertest.NewDisk(vfs.NewMem())); time.Sleep(time.Minute) }},
			{"a query of today", func() { w.wantToday("n3") }},
		} {
			before := w.faults.Reads.Load()
			c.do()
			w.AwaitHealthy("n1")
			if w.faults.Reads.Load() != before {
				t.Errorf("%s reads objects %d times", c.what, w.faults.Reads.Load()-before)
			}
		}
		if stubs := w.localFiles("n3", ".cold"); len(stubs) != oldDays {
			t.Errorf("the new disk has the stubs %q", stubs)
		}
		w.wantRows()
	})
}

// wantNoOffload expects the status to say why the replicas still have their files. They move once heal was called.
func (w *world) wantNoOffload(why string, heal func()) {
	w.T.Helper()
	w.awaitProblem(why)
	if stubs := w.localFiles("n1", ".cold"); len(stubs) > 0 {
		w.T.Fatalf("the files were replaced by %q", stubs)
	}
	heal()
	w.AwaitCold("events", oldDays)
	w.wantRows()
}

func TestUploadThatANodeCannotReadIsNotRecorded(t *testing.T) {
	deny := func(w *world) {
		w.faults.Set(func(_ context.Context, r clustertest.ColdRequest) error {
			if r.Node == "n2" && r.Operation == "Open" && path.Ext(r.Name) == rowset.KeysSuffix {
				return fmt.Errorf("%s: Access Denied", r.Name)
			}
			return nil
		})
	}
	withRows(t, 3, deny, func(w *world) { w.wantNoOffload("Access Denied", func() { w.faults.Set(nil) }) })
}

func TestCorruptUploadIsNotRecorded(t *testing.T) {
	corrupt := func(w *world) {
		w.faults.Set(func(_ context.Context, r clustertest.ColdRequest) error {
			name := path.Join(clustertest.ColdTo, r.Name)
			if content, err := vfs.ReadFile(w.Shared, name); err == nil && path.Ext(name) == rowset.KeysSuffix {
				return vfs.ReplaceFile(w.Shared, name, make([]byte, len(content)))
			}
			return nil
		})
	}
	withRows(t, 1, corrupt, func(w *world) { w.wantNoOffload("is corrupt", func() { w.faults.Set(nil) }) })
}

func TestDirectoryOfANodeIsNoDestination(t *testing.T) {
	inData := func(w *world) { w.Config.Cluster.Nodes[0].Data = "/lake" }
	withRows(t, 1, inData, func(w *world) {
		w.awaitProblem("would be lost with it")
		if len(w.objects()) > 0 {
			t.Errorf("got the objects %q", w.objects())
		}
	})
}

func TestOffloadOnRequest(t *testing.T) {
	withRows(t, 1, func(w *world) { w.SleepAfter = time.Hour }, func(w *world) {
		var moved []string
		for _, tablet := range w.AwaitHealthy("n1").Tablets {
			var done api.TabletWork
			if tablet.Table == "events" {
				w.Must(w.CallNode("n1", http.MethodPost, "/api/v1/tablets/"+tablet.ID+"/offload", nil, &done))
			}
			if done.Done && done.After.ColdBytes > done.Before.ColdBytes {
				moved = append(moved, done.Range)
			}
		}
		if len(moved) != oldDays || len(w.objects()) != 2*oldDays {
			t.Fatalf("the ranges %q have moved, to %q", moved, w.objects())
		}
		w.wantRows()
		w.Apply(withRange("cold: none"))
		err := w.CallNode("n1", http.MethodPost, fmt.Sprint("/api/v1/tablets/", w.OldestTablet("n1").ID, "/offload"), nil, nil)
		clustertest.WantRemote(t, err, "no_cold_ranges", "set range.cold")
	})
}

// The request closes the tablet, which goes to sleep a second later. The uploader has opened it by then, and is
// still reading the claims.
func TestOffloadOnRequestWhileTheTabletGoesToSleep(t *testing.T) {
	withRows(t, 1, func(w *world) { w.SleepAfter = time.Hour }, func(w *world) {
		var checks atomic.Int32
		w.faults.Set(func(ctx context.Context, r clustertest.ColdRequest) error {
			if path.Base(r.Name) == "disputed" && checks.Add(1) > 1 { // the first check precedes the upload
				wait.Sleep(ctx, 3*time.Second)
			}
			return nil
		})
		var done api.TabletWork
		w.Must(w.CallNode("n1", http.MethodPost, fmt.Sprint("/api/v1/tablets/", w.OldestTablet("n1").ID, "/offload"), nil, &done))
		if done.After.ColdBytes == 0 || len(w.oldestObjects()) != 2 { // the job may be faster than the request
			t.Errorf("got %+v and the objects %q", done, w.oldestObjects())
		}
		w.wantRows()
	})
}

func TestColdNoneBringsTheRowsBack(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	withColdRows(t, 3, func(w *world) {
		first := w.objects()
		for _, keys := range []string{"retain: none", "cold: {after: 1d, to: /lake/other}"} {
			w.WantRejection(withRange(keys), "may have rows in "+clustertest.ColdTo)
		}
		w.Stop("n3")
		_, err := w.Submit("n1", withRange("cold: none"))
		w.Must(err)
		time.Sleep(3 * grace)
		w.WantRejection(withRange("retain: none"), "still bringing its rows back")
		if got := w.objects(); !slices.Equal(got, first) {
			t.Fatalf("got the objects %q while a replica needs %q", got, first)
		}
		w.Start("n3")
		w.AwaitThat("the rows are back", func() bool { return !w.EventsTable().Recalls() })
		w.faults.Fail()
		w.wantRows()
		w.faults.Set(nil)
		w.Apply(withRange("cold: " + setting))
		w.AwaitCold("events", oldDays)
		w.awaitGone(first)
		w.restart()
		w.awaitRows("n3")
	})
}

func TestColdNoneIsRejectedIfTheRowsDoNotFit(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		w.LeaveFree("n1", w.objectBytes()/2)
		w.WantRejection(withRange("cold: none"), "the return of the cold rows")
		w.LeaveFree("n1", 1<<30)
		w.send(0, "wakes", idOn(0, 1), idOn(1, 1), idOn(2, 1))
		w.awaitRows("n1")
		w.LeaveFree("n1", w.objectBytes()/2)
		w.WantRejection(withRange("cold: none"), "the return of the cold rows")
	})
}

func TestRebuildReadsColdRangesAndMovesItsResult(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		first := w.objects()
		w.BeginRebuild("every: 1d", "every: 12h")
		w.AwaitRebuild("n1")
		w.AwaitCold("events", oldDays)
		w.wantRows()
		if got := w.objects(); len(got) != 2*len(first) {
			t.Errorf("got the objects %q, want those of the old table and of the new one", got)
		}
	})
}
