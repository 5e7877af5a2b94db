package folders

import (
	"errors"
	"flag"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/connector/export/place"
	"nyala/connector/internal/folderstest"
	"nyala/store/schema"
	"nyala/store/vfs"
)

var seeds = flag.Uint64("seeds", 2, "of TestFoldersSurvivePowerFailures")

// keysOf returns the primary keys of rows, and fails if one occurs twice.
func keysOf(t *testing.T, rows []string) map[string]bool {
	keys := map[string]bool{}
	for _, row := range rows {
		key := strings.Join(strings.Split(row, "|")[:2], "|")
		if keys[key] {
			t.Fatalf("a reader finds the row %s twice", key)
		}
		keys[key] = true
	}
	return keys
}

// wantNoRowTwiceOrMissing checks what a reader finds in the middle of a run. The folders must have each
// row that they had before and will have afterwards.
func (w *world) wantNoRowTwiceOrMissing(before folderstest.Folders, after []string) {
	w.t.Helper()
	found, stays := keysOf(w.t, w.folders().Rows()), keysOf(w.t, after)
	for key := range keysOf(w.t, before.Rows()) {
		if stays[key] && !found[key] {
			w.t.Fatalf("a reader misses the row %s", key)
		}
	}
}

// wantNoUploads checks that no folder has a file that was never completed.
func (w *world) wantNoUploads() {
	w.t.Helper()
	for _, e := range must(place.Walk(w.t.Context(), on(w.disk), "", 3)) {
		if e.Unfinished && !strings.HasPrefix(e.Name, indexDir) {
			w.t.Fatalf("an upload of %s stays", e.Name)
		}
	}
}

// Each step changes the table, and cuts the power in the middle of an export or a purge. The table may then
// change back, so that only the unfinished files differ from it.
func TestFoldersSurvivePowerFailures(t *testing.T) {
	for seed := range *seeds {
		rng := rand.New(rand.NewPCG(seed, 1))
		w := newWorld(t)
		w.export.Path, w.export.TimeZone, w.export.FileBytes = "dt={yyyy}-{MM}-{dd}", "Asia/Tokyo", 1500
		var dropped []string

		for range 12 {
			before := w.folders()
			w.now += rng.Int64N(day)
			for range 3 {
				from := rng.Int64N(100)
				w.write(max(w.keptFrom, w.now/hour*hour-rng.Int64N(8)*9*hour), from, from+rng.Int64N(60))
			}
			gone := rng.Int64N(100)
			w.delete(gone, gone+1)
			w.write(max(w.keptFrom, w.now/day*day-day), 1000, 1001)

			faulty := vfs.NewFaulty(w.disk, vfs.Rule{After: rng.IntN(250), Err: vfs.ErrCrashed})
			isPurge := rng.IntN(3) == 0
			if isPurge {
				dropped = without(dropped, idText(gone))
				_, _, _ = Purge(t.Context(), w.options(faulty), w.selection("id = "+idText(gone), false))
			} else {
				_, _ = w.runEagerly(faulty)
			}
			w.disk = w.disk.CrashApart(rng, rng.Float64(), rng.Float64())
			w.wantNoRowTwiceOrMissing(before, append(w.texts(math.MinInt64, math.MaxInt64), dropped...))

			w.delete(1000, 1001)
			if isPurge {
				w.purge(gone, gone+1)
			} else {
				must(w.runEagerly(w.disk))
			}
			w.wantTable(dropped...)
			w.wantNoUploads()

			if below := min(w.noted.FinalBelow, w.now-2*day) / day * day; below > w.keptFrom {
				dropped = append(dropped, w.drop(below)...)
			}
		}
	}
}

func idText(id int64) string {
	return string(schema.AppendText(nil, schema.Type{Kind: schema.Int64}, schema.Value{Int: id}))
}

// stallingFS calls meanwhile before one of its calls. It holds no lock then, as in a bucket.
type stallingFS struct {
	vfs.FS
	calls     int
	locked    bool
	meanwhile func()
}

func (s *stallingFS) call() vfs.FS {
	if !s.locked {
		s.calls--
		if s.calls == 0 {
			s.meanwhile()
		}
	}
	return s.FS
}

func (s *stallingFS) List(dir string) ([]string, error)    { return s.call().List(dir) }
func (s *stallingFS) Create(name string) (vfs.File, error) { return s.call().Create(name) }
func (s *stallingFS) Rename(from, to string) error         { return s.call().Rename(from, to) }
func (s *stallingFS) Remove(name string) error             { return s.call().Remove(name) }

func (s *stallingFS) Lock(name string) (io.Closer, error) {
	lock, err := s.call().Lock(name)
	s.locked = err == nil
	return unlocker(func() error { s.locked = false; return lock.Close() }), err
}

type unlocker func() error

func (u unlocker) Close() error { return u() }

// A writer stalls before each of its steps in turn. Meanwhile the rows that it is about to add are purged,
// so the table is again what the folders were.
func TestStalledWriterPutsNoRowBack(t *testing.T) {
	for step := 1; ; step++ {
		w := newWorld(t)
		w.export.FileBytes = 1500
		w.write(midnight, 0, 200)
		w.run()
		w.write(midnight, 1000, 1001)
		w.write(midnight+hour, 1000, 1001)

		stalling := &stallingFS{FS: w.disk, calls: step, meanwhile: func() { w.purge(1000, 1001) }}
		_, err := w.runEagerly(stalling)
		if stalling.calls > 0 {
			if err != nil || step < 20 {
				t.Fatalf("a run of %d steps has failed: %v", step, err)
			}
			return
		}

		w.wantTable()
		w.run()
		w.wantTable()
	}
}

func TestWriterStopsIfItsDestinationVanishes(t *testing.T) {
	w := newWorld(t)
	w.write(midnight, 0, 10)
	o := w.options(w.disk)
	o.Progress = func() {
		if names, _ := w.disk.List("/lake/events/" + indexDir); len(names) > 0 {
			_ = w.disk.Rename("/lake/events", "/lake/unmounted")
		}
	}
	_, err := Export(t.Context(), o)
	wantError(t, err, "has vanished")
}

func TestFailedFolderDoesNotMakeOthersBeRewritten(t *testing.T) {
	w := newWorld(t)
	w.write(midnight, 0, 10)
	w.write(midnight+hour, 0, 10)
	full := vfs.Rule{Op: vfs.OpRename, Path: "*_SUCCESS*", After: 1, Err: errors.New("the disk is full")}
	_, err := w.runEagerly(vfs.NewFaulty(w.disk, full))
	wantError(t, err, "dt=2027-01-04/hr=01")

	// The second folder has no marker, and gets none while the table is not complete.
	w.paused = midnight
	if done := w.run(); done.Folders.Published != 1 {
		t.Errorf("got %+v", done.Folders)
	}
	_, _, err = Purge(t.Context(), w.options(w.disk), w.selection("id = 1", false))
	wantError(t, err, "partly written")

	w.paused = 0
	if done := w.run(); done.WrittenRows != 10 {
		t.Errorf("got %+v", done)
	}
	w.wantTable()
}

func TestFilesFromBeforeARebuildAreNotCopiedAsNulls(t *testing.T) {
	w := newWorld(t)
	w.export.FileBytes = 1500
	w.write(midnight, 0, 500)
	w.run()
	columns, want := w.schema.Columns, w.folders().Rows()

	w.rebuild(func(*schema.Schema) {})
	_, err := w.runEagerly(vfs.NewFaulty(w.disk, vfs.Rule{Op: vfs.OpRename, Path: "*part-*", Err: vfs.ErrCrashed}))
	wantError(t, err, "power loss")

	w.export.Start = time.UnixMicro(midnight + hour)
	_, err = w.try()
	wantError(t, err, "from before the table's rebuild")
	if got := must(folderstest.Read(t.Context(), on(w.disk), columns)).Rows(); !slices.Equal(got, want) {
		t.Errorf("got %d rows such as %s", len(got), got[0])
	}
}
