package cold_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/store/rowset"
)

func TestBusyRangeLosesItsGarbageOnTime(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		replaced := w.replaceOldestObjects()
		var shown bool
		for n := range (2*grace + 30*time.Second) / (15 * time.Second) {
			w.putRow("late", idOn(oldDays-1, 100+int(n)))
			time.Sleep(15 * time.Second)
			d := w.Nodes["n1"].Cluster.Status(w.T.Context()).ColdStorage[0]
			shown = shown || (d.GarbageObjects >= 2 && d.GarbageBytes > 0 && d.OldestGarbageSeconds > 0)
		}
		if got := w.objects(); slices.Contains(got, replaced[0]) || !shown {
			t.Errorf("got the objects %q, want none of %q; the status has shown them: %t", got, replaced, shown)
		}
	})
}

func TestRefusedDeletionHoldsBackNoOther(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		before := w.objects()
		refused := path.Dir(before[0])
		var attempts atomic.Int64
		w.faults.Set(func(_ context.Context, r clustertest.ColdRequest) error {
			if r.Operation == "Sweep" && strings.HasSuffix(refused, r.Name) {
				attempts.Add(1)
				return errors.New("AccessDenied")
			}
			return nil
		})

		purge := remedytest.Try(w.Cluster, "delete", "events", "--where", "id >= 3000", "--purge", "--yes")
		maps.DeleteFunc(w.texts, func(id int, _ string) bool { return id >= 3000 })
		if got := w.objects(); !slices.Equal(got, before[:2]) || !strings.Contains(purge.String(), "AccessDenied") || attempts.Load() != 1 {
			t.Fatalf("got the objects %q after %d attempts, want %q: %s", got, attempts.Load(), before[:2], purge)
		}

		time.Sleep(2 * grace)
		w.AwaitStatusText(true, "dead rows are overdue")
		time.Sleep(12 * time.Minute)
		w.awaitProblem("dead rows are overdue")
		if attempts.Load() > 20 { // the grace is a minute
			w.T.Errorf("got %d attempts in a quarter of an hour", attempts.Load())
		}
		r := remedytest.FollowStatus(w.Cluster, "remove that cause, and run nyala tablet sweep")
		w.faults.Set(nil)
		r.Run("nyala tablet sweep")
		if got := w.objects(); len(got) > 0 {
			t.Errorf("got the objects %q", got)
		}
		w.wantRowsAfter(r)
	})
}

// A bucket would list the archived object. A directory cannot, so it lacks the file instead.
func TestListingFindsAnArchivedObject(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		object := w.objectWithSuffix(rowset.ParquetSuffix)
		w.faults.Set(func(_ context.Context, r clustertest.ColdRequest) error {
			if r.Operation == "Open" && strings.HasSuffix(object, r.Name) {
				return minio.ErrorResponse{Code: "InvalidObjectState"}
			}
			return nil
		})
		w.Must(w.Shared.Rename(object, "/lake/archive"))

		w.awaitProblem(object + " is archived")
		r := remedytest.FollowStatus(w.Cluster, "remove the bucket's lifecycle rule, and copy the object back")
		w.Must(w.Shared.Rename("/lake/archive", object))
		w.faults.Set(nil)
		w.AwaitHealthy("n1")
		w.wantRowsAfter(r)
	})
}

func TestPurgeNamesTheObjectsOfDroppedTables(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		w.Apply(clustertest.Replacing("tables: [{name: saved, columns: [{name: id, type: int64}], primary_key: [id]}]"))
		w.DropNow("n1", "events")
		printed := remedytest.Nyala(w.Cluster, "delete", "saved", "--where", "id = 1", "--purge", "--yes").String()
		if !strings.Contains(printed, "of dropped tables, until their grace has passed: events") {
			w.T.Errorf("got %s", printed)
		}
	})
}

func TestForgottenLocationIsLeftAlone(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		forget := []string{"unsafe", "forget-cold", clustertest.ColdTo, "--yes"}
		if got := remedytest.Try(w.Cluster, forget...); !strings.Contains(got.Stderr, "table events may have rows in") {
			t.Fatalf("got %s, want a rejection", got)
		}

		w.Apply(withRange("cold: none"))
		w.AwaitThat("the rows have returned", func() bool { return !w.EventsTable().Recalls() })
		w.faults.Fail()
		w.awaitProblem(clustertest.ErrColdDown.Error())
		remedytest.Nyala(w.Cluster, append(forget, "--dry-run")...)
		w.WantWarning("n1", "run nyala unsafe forget-cold "+clustertest.ColdTo)

		remedytest.Nyala(w.Cluster, forget...)
		w.AwaitHealthy("n1")
		if d := w.purge(idOn(0, 1)); !d.Complete || !strings.Contains(fmt.Sprint(d), "when that location was forgotten") {
			t.Errorf("got %+v, want a complete purge that names the location", d)
		}

		// The location works again, so its old objects can be deleted after all.
		left := w.objects()
		w.faults.Set(nil)
		w.Apply(withRange("cold: " + setting))
		w.awaitGone(left)
		w.AwaitCold("events", oldDays)
		w.wantRows()
	})
}
