package folders

import (
	"testing"
	"time"

	"nyala/connector/api"
)

// putForeign writes another program's marker into the folder of a time.
func (w *world) putForeign(at int64) {
	w.t.Helper()
	c := must(newCalendar(w.export.Path, w.export.TimeZone))
	if err := on(w.disk).Put(w.t.Context(), c.folderOf(c.periodOf(at))+"/_SUCCESS", nil); err != nil {
		w.t.Fatal(err)
	}
}

func TestGapBeforeTheStartIsFound(t *testing.T) {
	const start = 10 // the table has rows in each earlier hour of the day

	for missing := range int64(start + 1) {
		w := newWorld(t)
		w.export.Start = time.UnixMicro(midnight + start*hour)
		for h := range int64(start) {
			w.write(midnight+h*hour, 0, 10)
		}
		for h := int64(-1); h < start-missing; h++ {
			w.putForeign(midnight + h*hour)
		}

		gap := w.run().Folders.Gap
		if missing == 0 {
			if gap != nil {
				t.Errorf("without a missing folder, got %+v", gap)
			}
			continue
		}
		if gap == nil || gap.Start != api.Instant(midnight+(start-missing)*hour) || gap.Rows != 10*missing {
			t.Fatalf("with %d missing folders, got %+v", missing, gap)
		}

		w.export.Start = time.UnixMicro(int64(gap.Start))
		if done := w.run(); done.Folders.Gap != nil || done.Rows != 10*missing {
			t.Errorf("with %d missing folders and the remedy, got %+v, %+v", missing, done, done.Folders)
		}
	}
}

func TestSkippedHistoryIsNoGap(t *testing.T) {
	w := newWorld(t)
	w.export.Start = time.UnixMicro(midnight + 9*hour)
	w.write(midnight+7*hour, 0, 10)
	w.write(midnight+8*hour, 0, 10)
	if gap := w.run().Folders.Gap; gap != nil {
		t.Errorf("got %+v", gap)
	}
}

func TestPeriodIsNoGapUntilItIsComplete(t *testing.T) {
	w := newWorld(t)
	w.export.Start = time.UnixMicro(midnight + 11*hour)
	w.putForeign(midnight + 9*hour)
	w.write(midnight+9*hour, 0, 10)
	w.write(midnight+10*hour, 0, 10)
	if gap := w.run().Folders.Gap; gap != nil {
		t.Errorf("during the period, got %+v", gap)
	}

	w.now += hour
	if gap := w.run().Folders.Gap; gap == nil || gap.Folder != "dt=2027-01-04/hr=10" {
		t.Errorf("after the period, got %+v", gap)
	}

	w.putForeign(midnight + 10*hour)
	if gap := w.run().Folders.Gap; gap != nil {
		t.Errorf("after the other program has written it, got %+v", gap)
	}
}

func TestChangesBeforeTheStartAreCounted(t *testing.T) {
	w := newWorld(t)
	w.export.Start = time.UnixMicro(midnight + 11*hour)
	wantChanges := func(when string, want int64) {
		t.Helper()
		if got := w.run().Folders.ChangesBeforeStart; got != want {
			t.Errorf("%s, got %d changes, want %d", when, got, want)
		}
	}

	w.write(midnight+9*hour, 0, 10)
	wantChanges("at first", 0)
	w.write(midnight+10*hour, 10, 20)
	w.now += 2 * hour
	wantChanges("while the other program writes its last period", 0)

	w.write(midnight+10*hour, 20, 23)
	w.write(midnight+12*hour, 30, 40)
	w.delete(0, 2)
	wantChanges("after late rows and deletes", 5)
	wantChanges("in a later run", 5)

	w.export.Start = time.UnixMicro(midnight + 10*hour)
	wantChanges("with an earlier start", 2)
}
