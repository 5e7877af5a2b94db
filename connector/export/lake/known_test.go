package lake

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/export"
	"nyala/connector/export/place"
	"nyala/connector/internal/lakecommit"
	"nyala/store/rowset"
	"nyala/store/vfs"
	"nyala/tools/exported"
)

// archive runs an export with keep_dropped, and records it in known.
func (w *world) archive(p place.Place, known *catalog.Export) (*api.ExportRun, error) {
	return Export(w.t.Context(), Options{Source: w.Model, Table: "events", Place: p, FileBytes: w.fileBytes, Keep: time.Hour,
		KeepDropped: true, Known: *known, Note: func(_ context.Context, s *export.Snapshot, uuid string) error {
			*known = catalog.Export{Archive: true, UUID: uuid, At: catalog.Micros(s.Timestamp)}
			return nil
		}})
}

func TestArchiveRejectsAnotherDestination(t *testing.T) {
	w, known, other := newWorld(t), &catalog.Export{}, vfs.NewMem()
	w.Write(0, 10)
	must(w.archive(on(w.disk), known))
	must(w.archive(on(w.disk), known))
	must(w.archive(on(other), &catalog.Export{}))
	must(0, w.disk.Remove(on(w.disk).URI(lakecommit.Name(2))))
	for words, disk := range map[string]*vfs.Mem{"is empty": vfs.NewMem(), "another copy": other, "is older": w.disk} {
		if _, err := w.archive(on(disk), known); !errors.Is(err, errMissing) || !strings.Contains(err.Error(), words) {
			t.Errorf("got %v, want %q", err, words)
		}
	}
}

func TestArchiveChecksItsFiles(t *testing.T) {
	w, known := newWorld(t), &catalog.Export{}
	lose := func() { must(0, on(w.disk).Sweep(t.Context(), dataDir, func(string) bool { return true })) }
	w.Write(0, 10)
	must(w.archive(on(w.disk), known))
	lose()
	if done := must(w.archive(on(w.disk), known)); done.WrittenRows != 10 {
		t.Errorf("the lost rows were not written again: %+v", done)
	}
	w.Delete(0, 10) // the model drops the range
	lose()
	if _, err := w.archive(on(w.disk), known); !errors.Is(err, errMissing) {
		t.Errorf("an archived range is lost, but got %v", err)
	}
}

func TestCommitToAnExchangedVolumeIsNotRecorded(t *testing.T) {
	w, known := newWorld(t), &catalog.Export{}
	w.Write(0, 10)
	must(w.archive(on(w.disk), known))
	before, p := *known, &hanging{Place: on(w.disk), calls: 3}
	p.meanwhile = func() { p.Place = on(vfs.NewMem()) }
	if _, err := w.archive(p, known); err == nil || *known != before {
		t.Errorf("got %v and %+v", err, known)
	}
}

// A lifecycle rule of a bucket can delete files that no later export needs to read.
func TestExportRewritesLostFilesOfUnchangedRows(t *testing.T) {
	w := newWorld(t)
	w.Write(0, 20)
	w.export()
	for _, name := range must(w.disk.List("/lake/events/data")) {
		must(0, w.disk.Remove("/lake/events/data/"+name))
	}
	if done := must(w.try(on(w.disk))); done.WrittenRows != 20 || done.RepairedTablets == 0 {
		t.Errorf("got %+v, want 20 rows in repaired tablets", done)
	}
}

// The catalog of the engines may be allowed to delete files.
func TestDamagedCommitReleasesNoRange(t *testing.T) {
	for _, suffix := range []string{"v2.metadata.json", "-state.json", "-list.avro", "-data.avro", "-files.json.gz", ".parquet", ""} {
		w, isNoted := newWorld(t), false
		w.Write(0, 10)
		w.export()
		w.Write(10, 11)
		_, err := w.tryWith(func(o *Options) {
			o.Note = func(context.Context, *export.Snapshot, string) error { isNoted = true; return nil }
			o.Committed = func(ctx context.Context, _ *export.Snapshot, _ string) error {
				if suffix == "" {
					return o.Place.Put(ctx, lakecommit.Name(2), []byte("{}"))
				}
				doomed := func(name string) bool { return strings.HasSuffix(name, suffix) }
				return errors.Join(o.Place.Sweep(ctx, metadataDir, doomed), o.Place.Sweep(ctx, dataDir, doomed))
			}
		})
		if isNoted || err == nil || !strings.Contains(err.Error(), "has changed during the export") {
			t.Errorf("%q: got %v, and recorded is %t", suffix, err, isNoted)
		}
	}
}

func TestFailedRegistrationDoesNotHoldRetention(t *testing.T) {
	w, isNoted := newWorld(t), false
	_, err := w.tryWith(func(o *Options) {
		o.Note = func(context.Context, *export.Snapshot, string) error { isNoted = true; return nil }
		o.Committed = func(context.Context, *export.Snapshot, string) error { return errUnregistered }
	})
	if !isNoted || !errors.Is(err, errUnregistered) {
		t.Errorf("got %v, and recorded is %t", err, isNoted)
	}
}

func TestDamagedRangeIsWrittenAgainBeforeItsRelease(t *testing.T) {
	for name, damage := range map[string]func([]byte) []byte{
		"empty":       func([]byte) []byte { return nil },
		"flipped bit": func(content []byte) []byte { content[len(content)/4] ^= 1; return content },
	} {
		w := newLooseWorld(t)
		w.export()
		data, _, err := exported.Files(t.Context(), on(w.disk), w.current())
		must(0, on(w.disk).Put(t.Context(), must(data, err)[0], damage(must(place.Read(t.Context(), on(w.disk), data[0])))))

		done := must(w.tryWith(func(o *Options) { o.KeepDropped, o.DueBelow = true, math.MaxInt64 }))
		got, err := exported.Rows(t.Context(), on(w.disk), w.current(), w.Schema.Columns)
		if done.RepairedTablets != 1 || !slices.Equal(got, w.All()) {
			t.Errorf("%s: the range is released with %d readable rows after %+v: %v", name, len(got), done, err)
		}
	}
}

// inGlacier is a bucket whose data files cannot be read.
type inGlacier struct{ place.Place }

func (g inGlacier) Open(ctx context.Context, name string) (rowset.ReaderAt, int64, error) {
	if strings.HasPrefix(name, dataDir) {
		return nil, 0, minio.ErrorResponse{Code: "InvalidObjectState"}
	}
	return g.Place.Open(ctx, name)
}

func TestFilesInGlacierDoNotStopAnExport(t *testing.T) {
	w := newLooseWorld(t)
	must(w.try(inGlacier{on(w.disk)}))
	w.wantFiles("while the table has the range", 1, 0)

	w = newLooseWorld(t)
	w.Delete(0, exported.TabletKeys) // the model drops the range
	must(w.tryWith(func(o *Options) { o.KeepDropped, o.Place = true, inGlacier{o.Place} }))
	w.wantFiles("once the range is archived", 4, 1)
}
