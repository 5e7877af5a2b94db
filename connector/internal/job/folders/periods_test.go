package folders

import (
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/store/schema"
	"nyala/store/vfs"
)

func TestPeriodIsPublishedOnceTheTableIsCompleteBeyondItsWait(t *testing.T) {
	w := newWorld(t)
	w.write(midnight+7*hour, 0, 10)
	w.write(midnight+10*hour, 0, 10)
	w.write(midnight+11*hour-1, 0, 10)
	w.write(midnight+11*hour, 0, 10)
	done := w.run()
	if got := w.wantTable().Names(); !slices.Equal(got, []string{"dt=2027-01-04/hr=07"}) {
		t.Errorf("got %v, want only the older period that has rows", got)
	}
	if done.CompleteThrough != api.Instant(midnight+10*hour) || done.NextDue != midnight+11*hour+10*minute {
		t.Errorf("got %+v", done)
	}

	// The clock alone publishes nothing.
	w.paused = midnight + 11*hour + 10*minute - 1
	w.now = midnight + 13*hour + 20*minute
	if done := w.run(); len(w.folders()) != 1 || done.TableThrough != api.Instant(w.paused) {
		t.Errorf("got %v, %+v", w.folders().Names(), done)
	}

	w.paused = 0
	done = w.run()
	all := w.wantTable()
	if empty := all["dt=2027-01-04/hr=12"]; len(all) != 4 || len(empty.Rows) != 0 || len(all["dt=2027-01-04/hr=10"].Rows) != 20 {
		t.Errorf("got %v", all.Names())
	}
	if done.CompleteThrough != api.Instant(midnight+13*hour) || done.Rows != 40 || done.Folders.Newest != "dt=2027-01-04/hr=12" {
		t.Errorf("got %+v, %+v", done, done.Folders)
	}
}

func TestStartNamesTheFirstPeriod(t *testing.T) {
	w := newWorld(t)
	w.export.TimeZone = "Europe/Berlin"
	w.export.Start = time.Date(2027, 1, 4, 12, 30, 0, 0, time.UTC)
	w.export.StartIsLocal = true
	w.write(midnight+10*hour, 0, 10)
	if done := w.run(); done.CompleteThrough != 0 || done.TableThrough != api.Instant(w.now) {
		t.Errorf("before its start, got %+v", done)
	}

	w.now += 3 * hour
	w.run()
	if got := w.folders().Names(); !slices.Equal(got, []string{"dt=2027-01-04/hr=12", "dt=2027-01-04/hr=13"}) {
		t.Errorf("got %v", got)
	}
}

func TestRowsOfImplausibleTimesHaveFolders(t *testing.T) {
	w := newWorld(t)
	w.export.TimeZone = "America/New_York"
	w.write(0, 0, 3)
	w.write(instant("0001-01-01T00:00:00Z"), 0, 3)
	w.write(instant("9999-12-31T23:59:59Z"), 0, 3)
	w.run()
	if got := w.folders(); len(got.Rows()) != 6 {
		t.Errorf("got %v", got.Names())
	}
}

func TestChangesReplaceOnlyTheirFiles(t *testing.T) {
	w := newWorld(t)
	w.export.FileBytes = 1500
	at := midnight + 8*hour
	w.write(at, 0, 1000)
	w.write(at+hour, 2000, 2010)
	w.run()
	before := w.wantTable()["dt=2027-01-04/hr=08"]
	if len(before.Files) < 6 {
		t.Fatalf("got %d files", len(before.Files))
	}

	for what, change := range map[string]func(){
		"a late row":                      func() { w.write(at+1, 5, 6) },
		"an update":                       func() { w.write(at, 6, 7) },
		"a delete":                        func() { w.delete(7, 8) },
		"a delete and a row in its place": func() { w.delete(8, 9); w.write(at+2, 8, 9) },
	} {
		change()
		must(w.runEagerly(w.disk))
		all := w.wantTable()
		after, replaced := all["dt=2027-01-04/hr=08"], 0
		for i, file := range after.Files {
			if file != before.Files[i] {
				replaced++
			}
		}
		if replaced != 1 || after.Marker.Version != before.Marker.Version+1 || all["dt=2027-01-04/hr=09"].Marker.Version != 1 {
			t.Errorf("%s has replaced %d files, for version %d", what, replaced, after.Marker.Version)
		}
		before = after
	}

	// The files grow, and become empty, under the same names.
	for _, change := range []func(){func() { w.write(at, 0, 2000) }, func() { w.delete(0, 2000) }} {
		change()
		must(w.runEagerly(w.disk))
		if got := w.wantTable()["dt=2027-01-04/hr=08"].Files; len(got) != len(before.Files) {
			t.Errorf("got %d files, want %d", len(got), len(before.Files))
		}
	}
}

func TestEmptyPeriodChoosesItsFilesWhenItGetsRows(t *testing.T) {
	w := newWorld(t)
	w.export.FileBytes = 1500
	w.run()
	w.now += hour
	w.run()
	w.write(midnight+10*hour, 0, 1000)
	must(w.runEagerly(w.disk))
	if got := w.wantTable()["dt=2027-01-04/hr=10"].Files; len(got) < 6 {
		t.Errorf("got %d files", len(got))
	}
}

func TestChangeWaitsForAQuarterOfItsPeriodsAge(t *testing.T) {
	for age, wait := range map[int64]int64{3 * hour: hour, 100 * day: day} {
		w := newWorld(t)
		w.now = midnight
		at := w.now - age - 1
		w.write(at, 0, 10)
		w.run()

		w.write(at, 9, 12)
		w.delete(0, 1)
		w.run()
		w.now += wait - minute
		w.write(at, 20, 21)
		if got := w.run().Folders; got.AwaitingRewrite != 1 || got.LackingChanges != 4 || len(w.folders().Rows()) != 10 {
			t.Errorf("age %d: got %+v", age, got)
		}

		w.now += 2 * minute
		if got := w.run().Folders; got.AwaitingRewrite != 0 || got.LackingChanges != 0 {
			t.Errorf("age %d: got %+v", age, got)
		}
		w.wantTable()
	}
}

// A folder is like that if most of its records were dead letters, and have now been replayed.
func TestFolderThatLacksMostOfItsRowsDoesNotWait(t *testing.T) {
	for published, waits := range map[int64]bool{1: false, 9: false, 10: true} {
		w := newWorld(t)
		w.now = midnight
		at := w.now - 100*day
		w.write(at, 0, published)
		w.run()

		w.write(at, published, 20)
		if got := w.run().Folders; (got.AwaitingRewrite == 1) != waits || (len(w.folders().Rows()) == 20) == waits {
			t.Errorf("%d of 20 rows: got %+v", published, got)
		}
	}
}

func TestIgnoredChangesAreCounted(t *testing.T) {
	w := newWorld(t)
	w.export.IgnoreChanges = true
	w.write(midnight, 0, 10)
	w.run()
	published := w.wantTable().Rows()

	w.write(midnight, 10, 13)
	w.now += 2 * day
	if got := must(w.runEagerly(w.disk)).Folders; got.LackingChanges != 3 || got.AwaitingRewrite != 0 {
		t.Errorf("got %+v", got)
	}
	if !slices.Equal(w.folders().Rows(), published) || w.noted.FinalBelow < midnight+day {
		t.Errorf("the folder was rewritten, or holds retention: %+v", w.noted)
	}

	w.export.IgnoreChanges = false
	must(w.runEagerly(w.disk))
	w.wantTable()
}

func TestFolderIsNotRewrittenWhileItsRecordsAreReadAgain(t *testing.T) {
	w := newWorld(t)
	w.write(midnight+8*hour, 0, 10)
	w.run()
	published := w.wantTable().Rows()

	w.paused = midnight + 8*hour
	w.write(midnight+8*hour, 0, 5)
	if done := must(w.runEagerly(w.disk)); !slices.Equal(w.folders().Rows(), published) || done.TableThrough != api.Instant(w.paused) {
		t.Errorf("got %+v", done)
	}
}

// countingFS counts the calls that would be requests to a bucket.
type countingFS struct {
	vfs.FS
	calls int
}

func (c *countingFS) List(dir string) ([]string, error)  { c.calls++; return c.FS.List(dir) }
func (c *countingFS) Stat(name string) (int64, error)    { c.calls++; return c.FS.Stat(name) }
func (c *countingFS) Open(name string) (vfs.File, error) { c.calls++; return c.FS.Open(name) }
func (c *countingFS) Rename(from, to string) error       { c.calls++; return c.FS.Rename(from, to) }

func TestRunWithoutChangesReadsNoSleepingTablet(t *testing.T) {
	const days = 10 // more than one round
	w := newWorld(t)
	for at := midnight - days*day; at < w.now; at += hour {
		w.write(at, 0, 1)
	}
	w.run()
	w.now += 2 * minute
	w.run()
	w.wantTable()

	clear(w.readRanges)
	disk := &countingFS{FS: w.disk}
	must(Export(t.Context(), w.options(disk)))
	if len(w.readRanges) != 1 || !w.readRanges[midnight] || disk.calls > 3+recentFolders+foldersInTurn {
		t.Errorf("it has read the ranges %v, with %d requests", w.readRanges, disk.calls)
	}

	// A range wakes, loses a row and sleeps again between two runs.
	delete(w.rows, rowKey{0, midnight - 3*day})
	w.lastWrite[midnight-3*day] = w.now + 1
	w.now += 2 * minute
	must(w.runEagerly(w.disk))
	w.wantTable()
	if len(w.readRanges) != 2 {
		t.Errorf("it has read the ranges %v", w.readRanges)
	}
}

func TestFolderOfAnotherProgramIsRejected(t *testing.T) {
	for _, name := range []string{"part-00000-c000.snappy.parquet", "_SUCCESS", "_temporary/0"} {
		w := newWorld(t)
		foreign := "dt=2027-01-04/hr=08/" + name
		if err := on(w.disk).Put(t.Context(), foreign, nil); err != nil {
			t.Fatal(err)
		}
		w.write(midnight+8*hour, 0, 10)
		w.write(midnight+9*hour, 0, 10)

		done, err := w.try()
		wantError(t, err, "another program has written")
		names := must(w.disk.List("/lake/events/dt=2027-01-04/hr=08"))
		if len(names) != 1 || done.Folders.Published != 1 || done.CompleteThrough > api.Instant(midnight+8*hour) {
			t.Errorf("%s: got %v, %+v", name, names, done)
		}
		if w.noted.FinalBelow > midnight+8*hour || done.TableThrough > api.Instant(midnight+9*hour+10*minute) {
			t.Errorf("%s: the export does not count as behind: %+v, %+v", name, w.noted, done)
		}

		w.export.Start = time.UnixMicro(midnight + 9*hour)
		if done := w.run(); done.CompleteThrough != api.Instant(midnight+10*hour) {
			t.Errorf("%s: after the remedy, got %+v", name, done)
		}
	}
}

func TestProgramThatWritesAfterNyalaIsReportedUntilItsFilesAreGone(t *testing.T) {
	w := newWorld(t)
	w.export.IgnoreChanges = true
	w.write(midnight+9*hour, 0, 10)
	w.run()
	foreign := []string{"dt=2027-01-04/hr=09/part-00000-c000.snappy.parquet", "dt=2027-01-04/hr=09/_SUCCESS"}
	for _, name := range foreign {
		if err := on(w.disk).Put(t.Context(), name, nil); err != nil {
			t.Fatal(err)
		}
	}

	for _, name := range foreign {
		_, err := w.try()
		wantError(t, err, "readers may find rows twice")
		_, _, err = Purge(t.Context(), w.options(w.disk), w.selection("id = 100", false))
		wantError(t, err, "readers may find rows twice")

		w.now += 5 * hour
		if err := w.disk.Remove("/lake/events/" + name); err != nil {
			t.Fatal(err)
		}
	}
	w.run()
	w.wantTable()
}

func TestOldFoldersAreListedInTurn(t *testing.T) {
	w := newWorld(t)
	w.export.Every = 10 * time.Second
	for at := midnight; at < w.now-hour; at += hour {
		w.write(at, 0, 1)
	}
	w.run()
	must(0, on(w.disk).Put(t.Context(), "dt=2027-01-04/hr=03/theirs.parquet", nil))

	var err error
	for range 10 / foldersInTurn {
		w.now += w.export.Every.Microseconds()
		_, err = w.try()
	}
	wantError(t, err, "theirs.parquet")
}

func TestDestinationKeepsItsTableAndItsFolders(t *testing.T) {
	for want, change := range map[string]func(*world){
		"has the folders dt=":     func(w *world) { w.export.Path = "{yyyy}/{MM}" },
		"in the time zone UTC":    func(w *world) { w.export.TimeZone = "Europe/Berlin" },
		"with another by":         func(w *world) { w.export.By = "" },
		"restored or recreated":   func(w *world) { w.tableID = "c/2" },
		"clock or catalog":        func(w *world) { w.now -= hour },
		"primary key has changed": func(w *world) { w.rebuild(func(s *schema.Schema) { s.Key = []int{0, 1, 2} }) },
		"is damaged": func(w *world) {
			_ = on(w.disk).Put(t.Context(), indexName(must(newestIndex(t.Context(), on(w.disk)))), []byte("{}"))
		},
	} {
		w := newWorld(t)
		w.write(midnight, 0, 10)
		w.run()
		change(w)
		_, err := w.try()
		wantError(t, err, want)
	}
}

func TestFoldersFollowColumns(t *testing.T) {
	w := newWorld(t)
	w.export.FileBytes = 1500
	w.write(midnight, 0, 1000)
	w.write(midnight+hour, 0, 10)
	w.run()
	add := func(name string, byDefault *schema.Value) func(*schema.Schema) {
		return func(s *schema.Schema) {
			s.Columns = append(s.Columns, schema.Column{ID: s.LastID() + 1, Name: name, Type: schema.Type{Kind: schema.Int64},
				Nullable: true, Default: byDefault, Since: s.Version})
		}
	}

	for _, step := range []struct {
		what    string
		change  func()
		written int64
	}{
		{"a column of nulls", func() { w.alter(add("a", nil)) }, 0},
		{"then a change, as all files need the column", func() { w.write(midnight, 0, 1) }, 1000},
		{"a column with a default", func() { w.alter(add("b", &schema.Value{Int: 7})) }, 1010},
		{"a renamed column", func() { w.alter(func(s *schema.Schema) { s.Columns[2].Name = "words" }) }, 1010},
		{"other options", func() { w.export.Int96, w.export.Snappy = true, true }, 1010},
		{"more buckets", func() { w.rebuild(func(s *schema.Schema) { s.Buckets = 7 }) }, 1010},
		{"a renamed key and a rebuild", func() {
			w.alter(func(s *schema.Schema) { s.Columns[0].Name = "event_id" })
			w.rebuild(func(*schema.Schema) {})
		}, 1010},
		{"another hash", func() { w.rebuild(func(s *schema.Schema) { s.Hash = []int{1, 0} }) }, 1010},
	} {
		step.change()
		if done := must(w.runEagerly(w.disk)); done.WrittenRows != step.written {
			t.Errorf("%s: got %d rows written, want %d", step.what, done.WrittenRows, step.written)
		}
		w.wantTable()
	}
}

func TestRenamedColumnDoesNotWait(t *testing.T) {
	w := newWorld(t)
	w.write(midnight-100*day, 0, 10)
	w.run()
	w.alter(func(s *schema.Schema) { s.Columns[2].Name = "words" })
	if done := w.run(); done.WrittenRows != 10 {
		t.Errorf("got %+v", done)
	}
}

func TestColumnsNeedNotIncludeTheHashedOnes(t *testing.T) {
	w := newWorld(t)
	w.export.Columns, w.export.FileBytes = "text,at", 1500
	w.write(midnight, 0, 1000)
	w.run()
	w.delete(0, 1)
	must(w.runEagerly(w.disk))

	rows := w.folders().Rows()
	if len(rows) != 999 || strings.Split(rows[0], "|")[0] != strings.Split(rows[998], "|")[0] {
		t.Errorf("got %d rows such as %s, want 999 without ids", len(rows), rows[0])
	}
}

func TestRetentionWaitsForFinalRows(t *testing.T) {
	w := newWorld(t)
	w.export.Path, w.export.TimeZone, w.export.FileBytes = "dt={yyyy}-{MM}-{dd}", "Europe/Berlin", 1500
	for at := midnight - 4*day; at < w.now; at += 6 * hour {
		w.write(at-minute, 0, 100)
	}
	w.run()
	if w.noted.FinalBelow != midnight-hour {
		t.Errorf("got %s, want the start of today in Berlin", timeText(w.noted.FinalBelow))
	}

	w.write(midnight-3*day, 100, 101)
	w.run()
	if w.noted.FinalBelow != midnight-3*day-hour {
		t.Errorf("got %s, want the start of the changed day", timeText(w.noted.FinalBelow))
	}
	w.dueBelow = midnight - 2*day
	w.run()
	if w.noted.FinalBelow != midnight-hour || w.noted.At != w.now {
		t.Errorf("got %+v, want the change written at once", w.noted)
	}

	// The oldest day now begins with an hour that only its folder has.
	dropped := w.drop(w.dueBelow)
	if done := w.run(); done.WrittenRows != 0 || done.Folders.LackingChanges != 0 {
		t.Errorf("dropping has changed a folder: %+v", done)
	}
	w.delete(0, 50)
	w.write(midnight-2*day, 200, 210)
	must(w.runEagerly(w.disk))
	day := w.wantTable(dropped...)["dt=2027-01-02"]

	if err := w.disk.Remove("/lake/events/dt=2027-01-02/" + day.Files[0].Path); err != nil {
		t.Fatal(err)
	}
	w.delete(50, 51)
	_, err := w.runEagerly(w.disk)
	wantError(t, err, "lacks a file with rows that the table has dropped")
}

func TestLostFileIsWrittenAgainBeforeItsRangeIsDropped(t *testing.T) {
	w := newWorld(t)
	for at := midnight - day; at < midnight; at += 4 * hour {
		w.write(at, 0, 10)
	}
	w.run()
	remove := func(folder string, names ...string) {
		for _, name := range append(names, w.folders()[folder].Files[0].Path) {
			must(0, w.disk.Remove("/lake/events/"+folder+"/"+name))
		}
	}
	remove("dt=2027-01-03/hr=00")
	remove("dt=2027-01-03/hr=04", markerName) // as its owner would

	w.dueBelow = midnight
	w.run()
	if all := w.folders(); all.Check() != nil || len(all) != 5 || len(all.Rows()) != 50 {
		t.Errorf("got %v, %v", all.Names(), all.Check())
	}
}

func TestPeriodWithDroppedRowsGetsNoMarker(t *testing.T) {
	w := newWorld(t)
	w.export.Path, w.export.TimeZone = "dt={yyyy}-{MM}-{dd}", "Europe/Berlin"
	for at := midnight - 4*day; at < w.now; at += 6 * hour {
		w.write(at-minute, 0, 10)
	}
	w.drop(midnight - 2*day)
	w.paused = midnight - day
	if done := w.run(); done.CompleteThrough != 0 || done.Folders.SkippedRows != 30 {
		t.Errorf("got %+v, %+v", done, done.Folders)
	}

	w.paused = 0
	w.run()
	if got := w.folders().Names(); !slices.Equal(got, []string{"dt=2027-01-03"}) {
		t.Errorf("got %v", got)
	}

	w.export.Start = time.UnixMicro(midnight - 2*day)
	_, err := w.try()
	wantError(t, err, "set start to 2027-01-02T23:00:00Z or later")
}

func TestPeriodWhoseRowsWereDroppedUnseenGetsNoMarker(t *testing.T) {
	w := newWorld(t)
	w.export.Path, w.export.TimeZone = "dt={yyyy}-{MM}-{dd}", "Europe/Berlin"
	w.run()

	// The export was released, and is now added again.
	w.write(midnight+day-minute, 0, 10)
	w.write(midnight+day, 0, 10)
	w.now += 3 * day
	w.drop(midnight + day)
	_, err := w.try()
	wantError(t, err, "at least 2 folders are not written")
	if got := w.folders().Names(); !slices.Equal(got, []string{"dt=2027-01-06"}) {
		t.Errorf("got %v", got)
	}
}

func TestRangesOfAnotherColumnDoNotEmptyFolders(t *testing.T) {
	w := newWorld(t)
	w.write(midnight-day, 0, 10)
	w.run()
	w.drop(midnight)
	w.alter(func(s *schema.Schema) { s.Range = &schema.Range{Column: 0, Every: day} })
	_, err := w.runEagerly(w.disk)
	wantError(t, err, "dropped ranges of another column")
}
