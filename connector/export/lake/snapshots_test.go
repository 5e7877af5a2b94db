package lake

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/export"
	"nyala/connector/export/place"
	"nyala/connector/iceberg"
	"nyala/connector/internal/lakecommit"
	"nyala/store/schema"
	"nyala/store/vfs"
	"nyala/tools/exported"
)

func (w *world) table() iceberg.Table {
	t, _, err := load(w.t.Context(), on(w.disk))
	return must(t, err)
}

// follower reads the rows of append snapshots, as incremental readers do.
type follower struct {
	*world
	after      int64
	keys, rows []string
	operations []string // of the snapshots of the last call
}

func (f *follower) follow() {
	ctx, p := f.t.Context(), on(f.disk)
	f.operations = nil
	for _, s := range f.table().Snapshots {
		if s.ID <= f.after {
			continue
		}
		if s.Parent != f.after {
			f.t.Fatalf("snapshot %d has the parent %d, want %d", s.ID, s.Parent, f.after)
		}
		f.after, f.operations = s.ID, append(f.operations, s.Summary["operation"])
		for _, e := range must(exported.Entries(ctx, p, s)) {
			switch {
			case s.Summary["operation"] != "append":
			case e.Removed || (e.Deletes && e.Added):
				f.t.Fatalf("append snapshot %d removes rows by %s", s.ID, e.Name)
			case e.Added:
				f.keys = append(f.keys, must(exported.Texts(export.ReadFiles(ctx, p, []string{e.Name}, f.Schema.Columns[:1])))...)
				f.rows = append(f.rows, must(exported.Texts(export.ReadFiles(ctx, p, []string{e.Name}, f.Schema.Columns)))...)
			}
		}
	}
}

func TestIncrementalReadersGetEachInsertOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	f := &follower{world: newWorld(t)}
	next := int64(0)
	insertAndExport := func(want string) {
		t.Helper()
		f.Write(next, next+2)
		next += 2
		f.export()
		f.follow()
		if strings.Join(f.operations, " ") != want {
			t.Fatalf("at key %d: got snapshots %v, want %s", next, f.operations, want)
		}
		if s := f.table().Snapshots; len(f.operations) == 2 && s[len(s)-2].TimeMillis >= s[len(s)-1].TimeMillis {
			t.Errorf("at key %d: a query by time may find the first of two snapshots", next)
		}
	}
	f.Write(5000, 5001)
	for range mergedLeast - 1 {
		insertAndExport("append")
	}
	insertAndExport("append replace")
	f.Delete(5000, 5001) // its range is dropped
	insertAndExport("append overwrite")
	f.AddColumn(&schema.Value{Int: 7})
	insertAndExport("append overwrite")
	insertAndExport("append")
	slices.Sort(f.keys)
	if len(f.keys) != int(next)+1 || len(slices.Compact(f.keys)) != int(next)+1 {
		t.Errorf("got the keys %v, want each of %d once", f.keys, next+1)
	}
}

// failingPutNew fails to create one name.
type failingPutNew struct {
	place.Place
	name string
}

func (f failingPutNew) PutNew(ctx context.Context, name string, b []byte) error {
	if name == f.name {
		return errors.New("no power")
	}
	return f.Place.PutNew(ctx, name, b)
}

func TestAnExportThatEndsBetweenItsSnapshotsIsFinished(t *testing.T) {
	f := &follower{world: newWorld(t)}
	f.Write(0, 5)
	f.export()
	f.follow()
	f.AddColumn(&schema.Value{Int: 7})
	f.Write(5, 6)
	if _, err := f.try(failingPutNew{on(f.disk), lakecommit.Name(3)}); err == nil {
		t.Fatal("the export succeeded")
	}
	f.follow()
	s := NewScheduler(SchedulerOptions{Source: f.Model, Logger: slog.Default()})
	if last, err := s.resume(t.Context(), &job{Export: configs.Export{Table: "events"}}, on(f.disk)); last != nil || err != nil {
		t.Errorf("got %+v, %v: want the scheduler to export at once", last, err)
	}
	f.export() // compares the rows, with their defaults
	f.follow()
	if len(f.keys) != 6 || len(f.table().Schemas) != 2 {
		t.Errorf("got the keys %v and %d schemas, want 6 keys and 2", f.keys, len(f.table().Schemas))
	}
}

func TestFilesFromBeforeAWideningHaveNoBoundsOfThatColumn(t *testing.T) {
	w := newWorld(t)
	w.Write(0, 2)
	w.export()
	w.Widen()
	w.Write(2, 3)
	w.export()
	entries := must(exported.Entries(t.Context(), on(w.disk), w.table().Snapshots[1]))
	if len(entries) != 2 || !slices.Equal(entries[0].Bounded, []int32{1, 4}) || !slices.Equal(entries[1].Bounded, []int32{1, 2, 4}) {
		t.Errorf("got %+v", entries)
	}
}

// manyPartitions is a table that reads 256 partitions.
type manyPartitions struct{ *exported.Model }

func (m manyPartitions) Snapshot(ctx context.Context, table string, at int64) (*export.Snapshot, error) {
	s, err := m.Model.Snapshot(ctx, table, at)
	s.Sources = slices.Repeat([]api.ExportSource{{Connector: "events", Topic: "events", TopicID: strings.Repeat("a", 22)}}, 256)
	return s, err
}

func TestMetadataGrowLinearlyWithSnapshots(t *testing.T) {
	w := newWorld(t)
	w.Write(0, 2)
	p := on(w.disk)
	o := Options{Source: manyPartitions{w.Model}, Table: "events", Place: p, FileBytes: 1 << 20, Keep: 100 * time.Hour}
	for range 30 {
		must(Export(t.Context(), o))
	}
	total := 0
	for _, name := range must(p.List(t.Context(), metadataDir)) {
		total += len(must(place.Read(t.Context(), p, metadataDir+name)))
	}
	snapshots, newest := w.table().Snapshots, len(must(place.Read(t.Context(), p, lakecommit.Name(30))))
	if len(snapshots) != 30 || total > (versionsMin+1)*newest {
		t.Errorf("got %d snapshots in %d bytes, of which the newest version has %d", len(snapshots), total, newest)
	}
	if rows := must(exported.Rows(t.Context(), p, snapshots[0], w.Schema.Columns)); len(rows) != 2 {
		t.Errorf("the oldest snapshot has %d rows", len(rows))
	}
}

func TestATableThatStartsAgainHasANewUUID(t *testing.T) {
	w := newWorld(t)
	w.export()
	first := w.table()
	w.export()
	if w.table().UUID != first.UUID || first.Location != "file:///lake/events" {
		t.Errorf("got %s at %s, and then %s", first.UUID, first.Location, w.table().UUID)
	}
	must(0, w.disk.Remove("/lake/events/"+claimName))
	w.export() // the table is recognized without the claim file
	w.disk = vfs.NewMem()
	w.export()
	if w.table().UUID == first.UUID {
		t.Error("the new table has the old UUID")
	}
}

func TestSmallDecimalKeysAreReadBack(t *testing.T) {
	w := newWorld(t)
	w.Schema.Columns[0].Type = schema.Type{Kind: schema.Decimal, Precision: 9, Scale: 2}
	w.fileBytes = hasDeleteFiles
	w.Write(-5, 20)
	w.export()
	w.Delete(-2, 2)
	if done := w.export(); done.RepairedTablets > 0 || done.WrittenRows > 0 {
		t.Errorf("got %+v", done)
	}
}

// testdata/bf2ae78.tar.gz is /lake/events after the two exports that this test skips.
func TestAnExportOfReleaseBf2ae78Continues(t *testing.T) {
	w := newWorld(t)
	archive := must(os.Open("testdata/bf2ae78.tar.gz"))
	defer archive.Close()
	for in := tar.NewReader(must(gzip.NewReader(archive))); ; {
		h, err := in.Next()
		if err == io.EOF {
			break
		}
		must(0, on(w.disk).Put(t.Context(), must(h, err).Name, must(io.ReadAll(in))))
	}
	skipExport := func() {
		must(w.Snapshot(t.Context(), "events", 0))
		w.had[w.Now] = past{w.Schema.Columns, w.All()}
	}
	w.Write(0, 20)
	w.Write(1000, 1005)
	skipExport()
	w.Widen()
	w.Write(19, 22)
	w.Delete(3, 4)
	skipExport()
	w.check()
	old := w.table()
	if !isExportOf(&old, w.ID) || isExportOf(&old, "c/2") {
		t.Error("the table's owner is not recognized")
	}

	idle := func() {}
	for i, change := range []func(){idle, func() { w.Delete(4, 6) }, func() { w.Delete(1000, 1005); w.Write(30, 31) }, idle, idle} {
		change()
		if done := w.export(); done.RepairedTablets > 0 || done.Files > 3 {
			t.Errorf("export %d: got %+v, want few files and no repair", i, done)
		}
	}
	if now := w.table(); now.UUID != old.UUID || now.Location != old.Location {
		t.Errorf("table %s at %s became %s at %s", old.UUID, old.Location, now.UUID, now.Location)
	}
	_, s, _ := load(t.Context(), on(w.disk))
	for _, name := range slices.Concat(must(on(w.disk).List(t.Context(), metadataDir)), slices.Collect(maps.Keys(s.Retired))) {
		if strings.Contains(name, "00000002-") {
			t.Errorf("%s of an expired snapshot remains", name)
		}
	}
}

// ClickHouse cannot read a struct's field from the files of a snapshot that has another schema.
func TestSnapshotsOfNestedColumnsHaveTheCurrentSchema(t *testing.T) {
	for _, nested := range []bool{false, true} {
		w := newWorld(t)
		if nested {
			w.AddItems()
		}
		w.Write(0, 5)
		w.export()
		w.Widen()
		w.Write(5, 10)
		w.export()
		if s := must(exported.Snapshots(t.Context(), on(w.disk))); len(s) != 2 || s[1].SchemaID != 2 || (s[0].SchemaID == 2) != nested {
			t.Errorf("nested %t: got %+v", nested, s)
		}
	}
}
