package lake

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"nyala/connector/export"
	"nyala/connector/iceberg"
	"nyala/connector/read/query"
	"nyala/store/vfs"
	"nyala/tools/exported"
)

func (w *world) current() iceberg.Snapshot {
	snapshots := w.table().Snapshots
	return snapshots[len(snapshots)-1]
}

// wantFiles checks the numbers of files in the current snapshot.
func (w *world) wantFiles(when string, wantData, wantDeletes int) {
	w.t.Helper()
	data, deletes, err := exported.Files(w.t.Context(), on(w.disk), w.current())
	if err != nil || len(data) != wantData || len(deletes) != wantDeletes {
		w.t.Fatalf("%s: got %d data files and %d delete files, want %d and %d: %v",
			when, len(data), len(deletes), wantData, wantDeletes, err)
	}
}

// newLooseWorld returns an export whose first range has ended, in four files and a delete file. They are too
// large to be merged while the range changes, and small enough to be merged afterwards.
func newLooseWorld(t *testing.T) *world {
	w := newWorld(t)
	w.UseDays()
	w.fileBytes = 24 << 10
	for i := range int64(4) {
		w.Write(200*i, 200*i+150)
		w.Delete(i, i+1)
		w.export()
	}
	w.wantFiles("while the range changes", 4, 1)
	return w
}

func TestFinishedRangeBecomesOneFile(t *testing.T) {
	w := newLooseWorld(t)
	w.export()
	w.wantFiles("after an export without changes", 1, 0)
	if got := w.current().Summary["operation"]; got != operationReplace {
		t.Errorf("got the operation %s, which stops incremental readers", got)
	}
	if done := w.export(); done.WrittenRows > 0 {
		t.Errorf("the range was finished twice: %+v", done)
	}
}

func TestRangeThatHasNotEndedIsNotFinished(t *testing.T) {
	w := newWorld(t)
	w.UseDays()
	w.fileBytes = 24 << 10
	today := w.Now / (24 * time.Hour).Microseconds() * exported.TabletKeys
	w.Write(today, today+150)
	w.export()
	w.Write(today+149, today+300)
	for range 22 {
		w.export()
	}
	w.wantFiles("in the last hour of the day", 2, 1)
	w.export()
	w.wantFiles("at midnight", 1, 0)
}

func TestLargeFileIsFinishedOnceADay(t *testing.T) {
	w := newLooseWorld(t)
	w.export()
	w.Write(10, 11)
	for range 23 {
		must(w.try(on(w.disk)))
	}
	w.wantFiles("after a late update", 2, 1)
	w.export()
	w.wantFiles("a day after it was finished", 1, 0)
}

func TestRangeIsFinishedBeforeAnArchiveTakesItOver(t *testing.T) {
	w := newLooseWorld(t)
	w.export()
	w.Write(10, 11) // neither that change nor the recent rewrite may postpone it
	must(w.tryWith(func(o *Options) { o.KeepDropped, o.DueBelow = true, math.MaxInt64 }))
	w.check()
	w.wantFiles("when the range is due", 1, 0)
}

func TestArchivedRangeOfAnEarlierReleaseIsFinished(t *testing.T) {
	w := newLooseWorld(t)
	want := w.All()
	w.Delete(0, exported.TabletKeys) // the model drops the range
	w.storeOldState(archiveFormat)

	must(w.tryWith(func(o *Options) { o.KeepDropped = true }))
	w.wantFiles("after the upgrade", 1, 0)
	if got := must(exported.Rows(t.Context(), on(w.disk), w.current(), w.Schema.Columns)); !slices.Equal(got, want) {
		t.Errorf("got %d rows that are not the range's %d", len(got), len(want))
	}
}

// A file that another one has replaced has valid checksums, but other rows at the positions of its deletes.
func TestCompactionNoticesDamagedFiles(t *testing.T) {
	damages := map[string]func(w *world, names []string){
		"cut":      func(w *world, names []string) { must(0, on(w.disk).Put(t.Context(), names[1], []byte("PAR1"))) },
		"replaced": func(w *world, names []string) { must(0, on(w.disk).Put(t.Context(), names[1], w.read(names[0]))) },
	}
	for name, damage := range damages {
		for _, isArchived := range []bool{false, true} {
			w := newLooseWorld(t)
			data, _, _ := exported.Files(t.Context(), on(w.disk), w.current())
			slices.Sort(data)
			damage(w, data)
			if isArchived {
				w.Delete(0, exported.TabletKeys)
			}

			done, err := w.tryWith(func(o *Options) { o.KeepDropped = true })
			if isArchived != errors.Is(err, errMissing) || (!isArchived && done.RepairedTablets != 1) {
				t.Fatalf("%s, archived %t: got %+v, %v", name, isArchived, done, err)
			}
			if isArchived {
				continue
			}
			if got := must(exported.Rows(t.Context(), on(w.disk), w.current(), w.Schema.Columns)); !slices.Equal(got, w.All()) {
				t.Errorf("%s: the repair has other rows than the table", name)
			}
		}
	}
}

func (w *world) read(name string) []byte { return must(vfs.ReadFile(w.disk, on(w.disk).URI(name))) }

func TestOneExportFinishesOnlySomeRanges(t *testing.T) {
	w := newWorld(t)
	w.UseDays()
	w.fileBytes = 24 << 10
	const ranges = 20
	for half := range int64(2) {
		for i := range int64(ranges) {
			from := i*exported.TabletKeys + half*200
			w.Write(from, from+200)
		}
		must(w.try(on(w.disk)))
	}
	if done := must(w.try(on(w.disk))); done.Files == ranges || done.Files == 2*ranges {
		t.Errorf("got %+v, want some ranges finished", done)
	}
	must(w.try(on(w.disk)))
	w.wantFiles("after the next export", ranges, 0)
}

func TestChangingTabletKeepsFewFiles(t *testing.T) {
	w := newWorld(t)
	w.Write(500, 900)
	w.export()
	written := int64(0)
	for i := range int64(60) {
		w.Write(4*i, 4*i+4)
		done := must(w.try(on(w.disk)))
		written += done.WrittenRows
		if done.Files > 6 {
			t.Fatalf("export %d: got %+v", i, done)
		}
	}
	w.check()
	if written > 10*240 {
		t.Errorf("%d rows were written for 240 new ones", written)
	}
}

func TestLateRowsJoinASmallFile(t *testing.T) {
	w := newWorld(t)
	w.UseDays()
	w.Write(500, 900)
	for i := range int64(7) {
		w.Write(i, i+1)
		w.export()
		w.wantFiles("after a late row", 1+int(i%2), 0)
	}
}

func TestSmallFileIsRewrittenInsteadOfGettingADeleteFile(t *testing.T) {
	w := newWorld(t)
	w.fileBytes = 24 << 10
	w.Write(0, 5)
	w.export()
	w.Write(100, 500)
	w.export()
	w.Delete(2, 3) // the small file is not the newest, so it cannot be read from the table
	if done := w.export(); done.WrittenRows != 4 {
		t.Errorf("got %+v, want only the small file written", done)
	}
	w.wantFiles("after a delete in the small file", 2, 0)
	w.Delete(100, 101)
	w.export()
	w.wantFiles("after a delete in the large file", 2, 1)

	w.options = func(o *Options) { o.RewriteDeletes = true }
	w.export()
	w.wantFiles("with deletes: rewrite", 2, 0)
	w.Delete(101, 102)
	w.export()
	w.wantFiles("after a delete with that setting", 2, 0)
}

func TestDeletesInMoreGenerationsThanAreReadAtOnce(t *testing.T) {
	w := newWorld(t)
	w.fileBytes = hasDeleteFiles
	const generations = searchesMax + 2
	for i := range int64(generations) {
		w.Write(4*i, 4*i+4)
		must(w.try(on(w.disk)))
	}
	for i := range int64(generations) {
		w.Delete(4*i, 4*i+1)
	}
	w.export()
	w.wantFiles("after the deletes", generations, generations)
}

// asleep is a table whose tablets all sleep, and cannot be read.
type asleep struct {
	*exported.Model
	last, rows int64
}

func (a asleep) Snapshot(ctx context.Context, table string, at int64) (*export.Snapshot, error) {
	s, err := a.Model.Snapshot(ctx, table, at)
	for i := range s.Tablets {
		s.Tablets[i].Last, s.Tablets[i].Rows = a.last, a.rows
	}
	return s, err
}

var errOpened = errors.New("a sleeping tablet was opened")

func (asleep) Rows(context.Context, string, query.Request) (query.Stream, error) {
	return nil, errOpened
}

func TestUnchangedSleepingTabletIsNotOpened(t *testing.T) {
	w := newLooseWorld(t)
	rows := int64(len(w.Births))
	for _, changed := range []asleep{{w.Model, w.Now + 1, rows}, {w.Model, w.Now, rows - 1}} {
		if _, err := w.tryWith(func(o *Options) { o.Source = changed }); !errors.Is(err, errOpened) {
			t.Fatalf("got %v for a tablet that has changed", err)
		}
	}
	must(w.tryWith(func(o *Options) { o.Source = asleep{w.Model, 1, rows} }))
	w.check()
	w.wantFiles("after an export that read no tablet", 1, 0)
}

// Each seed mixes inserts, updates and quiet hours with changes of the settings. Every snapshot must have
// the table's rows, and an incremental reader must never get a row of the same write twice.
func TestRandomExports(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for seed := range 2 + *days {
		f, rng := &follower{world: newWorld(t)}, rand.New(rand.NewPCG(seed, 2))
		f.UseDays()
		f.fileBytes = 4000 << (seed % 3 * 3)
		inserted := int64(0)
		for hour := range 30 {
			rewrite := rng.IntN(8) == 0
			f.options = func(o *Options) { o.RewriteDeletes = rewrite }
			switch rng.IntN(5) {
			case 0:
				f.Change(rng)
			case 1, 2, 3:
				for range 1 + rng.IntN(3) {
					from := (3+rng.Int64N(3))*exported.TabletKeys + inserted
					f.Write(from, from+1+rng.Int64N(10))
					inserted += 10
				}
			}
			if done := f.export(); done.RepairedTablets > 0 {
				t.Fatalf("seed %d, hour %d: got %+v", seed, hour, done)
			}
			if got := f.current().Summary["total-delete-files"]; rewrite && got != "0" {
				t.Fatalf("seed %d, hour %d: got %s delete files with deletes: rewrite", seed, hour, got)
			}
			f.follow()
		}

		slices.Sort(f.rows)
		if got := len(f.rows); got == 0 || len(slices.Compact(f.rows)) != got {
			t.Errorf("seed %d: an incremental reader got no row, or a row twice", seed)
		}
	}
}
