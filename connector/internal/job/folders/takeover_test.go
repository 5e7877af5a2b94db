package folders

import (
	"slices"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/export/place"
	"nyala/store/schema"
)

// putForeign writes another program's marker into the folder of a time.
func (w *world) putForeign(at int64) { w.putForeignFile(at, markerName, nil) }

func (w *world) putForeignFile(at int64, name string, data []byte) {
	c := must(newCalendar(w.export.Path, w.export.TimeZone))
	must(0, on(w.disk).Put(w.t.Context(), c.folderOf(c.periodOf(at))+"/"+name, data))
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

// Jobs wait for the markers of these periods too. Kafka may also have deleted their records.
func TestGapWithoutRowsIsFound(t *testing.T) {
	for _, missing := range []int64{1, 9, 40, 700} {
		w := newWorld(t)
		w.export.Start = time.UnixMicro(midnight)
		for h := missing + 1; h < missing+200; h++ {
			w.putForeign(midnight - h*hour)
		}

		if gap := w.run().Folders.Gap; gap == nil || gap.Start != api.Instant(midnight-missing*hour) || gap.Rows != 0 {
			t.Errorf("with %d missing folders, got %+v", missing, gap)
		}
	}
}

func TestUnfinishedFolderBelongsToTheGap(t *testing.T) {
	w := newWorld(t)
	w.export.Start = time.UnixMicro(midnight + 9*hour)
	w.write(midnight+8*hour, 0, 10)
	w.putForeignFile(midnight+7*hour, "part-0.parquet", nil)
	w.putForeignFile(midnight+8*hour, "part-0.parquet", nil)
	if gap := w.run().Folders.Gap; gap != nil {
		t.Errorf("for a program that writes no markers, got %+v", gap)
	}

	w.putForeign(midnight + 7*hour)
	want := api.ExportGap{Start: api.Instant(midnight + 8*hour), Folder: "dt=2027-01-04/hr=08", Rows: 10, Unfinished: true}
	if gap := w.run().Folders.Gap; gap == nil || *gap != want {
		t.Errorf("got %+v, want %+v", gap, want)
	}
}

func TestAnotherTimeZoneIsFound(t *testing.T) {
	for _, isInt96 := range []bool{false, true} {
		// The other program's time zone is UTC. Its file has the rows from 8:00 on.
		etl := newWorld(t)
		etl.export.Int96 = isInt96
		etl.write(midnight+8*hour+minute, 0, 10)
		etl.run()
		name := "dt=2027-01-04/hr=08/" + etl.folders()["dt=2027-01-04/hr=08"].Files[0].Path
		file := must(place.Read(t.Context(), on(etl.disk), name))
		damaged := slices.Concat(file[:4], make([]byte, 200), file[204:])

		for _, test := range []struct {
			zone string
			file []byte
			want string
		}{
			{"UTC", file, ""},
			{"Europe/Berlin", file, "dt=2027-01-04/hr=09"},
			{"Europe/Berlin", damaged, ""},
			{"Europe/Berlin", []byte("not Parquet"), ""},
		} {
			w := newWorld(t)
			w.export.TimeZone, w.export.StartIsLocal = test.zone, true
			w.export.Start = time.UnixMicro(midnight + 9*hour).UTC()
			must(0, on(w.disk).Put(t.Context(), name, test.file))

			got := ""
			if shift := w.run().Folders.Shift; shift != nil {
				got = shift.RowsBelongIn
			}
			if got != test.want {
				t.Errorf("int96 %v, %s, %d bytes: got %q, want %q", isInt96, test.zone, len(test.file), got, test.want)
			}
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

// The status shows only the last result, so each kind of run must report the gap.
func TestGapStaysReported(t *testing.T) {
	w := newWorld(t)
	w.export.Start = time.UnixMicro(midnight + 9*hour)
	w.putForeign(midnight + 7*hour)
	w.write(midnight+8*hour, 0, 10)
	w.write(midnight+9*hour, 10, 20)
	wantGap := func(when string, done *Result, rows int64) {
		t.Helper()
		want := api.ExportGap{Start: api.Instant(midnight + 8*hour), Folder: "dt=2027-01-04/hr=08", Rows: rows}
		if gap := done.Folders.Gap; gap == nil || *gap != want {
			t.Errorf("%s, got %+v, want %+v", when, gap, want)
		}
	}
	wantGap("at first", w.run(), 10)

	w.paused = w.now
	w.now += hour
	wantGap("during a pause", w.run(), 10)

	w.rebuild(func(*schema.Schema) {})
	wantGap("after a rebuild", w.run(), 10)

	w.isCompletenessUnknown = true
	wantGap("while the table's completeness is unknown", w.run(), 10)

	w.delete(0, 3)
	done, _, err := Purge(t.Context(), w.options(w.disk), w.selection("id < 3", false))
	wantGap("in a purge", must(done, err), 7)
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
