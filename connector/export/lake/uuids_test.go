package lake

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/tools/exported"
)

func asText(o *Options) { o.TextUUID = true }

// eachFile calls visit for the Parquet files in the destination.
func (w *world) eachFile(visit func(name string, f *rowset.File)) {
	for _, name := range must(on(w.disk).List(w.t.Context(), dataDir)) {
		f := must(rowset.OpenFile(w.disk, "/lake/events/"+dataDir+name))
		visit(name, f)
		f.Close()
	}
}

func (w *world) checkText() {
	w.t.Helper()
	if schemas := must(json.Marshal(w.table().Schemas)); strings.Contains(string(schemas), "uuid") {
		w.t.Errorf("the Iceberg schema has a uuid: %s", schemas)
	}
	w.eachFile(func(name string, f *rowset.File) {
		if slices.ContainsFunc(f.Schema().Columns, func(c schema.Column) bool { return c.Holds(schema.UUID) }) {
			w.t.Errorf("%s has a uuid", name)
		}
	})
}

func TestTextUUIDsFollowUpdatesAndDeletes(t *testing.T) {
	w := newWorld(t) // its key has a UUID
	w.fileBytes = hasDeleteFiles
	w.AddItems()
	w.Write(0, 50)
	must(w.tryWith(asText))
	w.Write(10, 12)
	w.Delete(20, 23)
	if done := must(w.tryWith(asText)); done.WrittenRows != 2 || done.RepairedTablets > 0 {
		t.Errorf("got %+v, want only the changes written", done)
	}
	w.check()
	w.checkText()

	// Unlike UUIDs, strings have bounds.
	snapshots := w.table().Snapshots
	for _, e := range must(exported.Entries(t.Context(), on(w.disk), snapshots[len(snapshots)-1])) {
		if !e.Deletes && !slices.Contains(e.Bounded, int32(w.Schema.Columns[2].ID)) {
			t.Errorf("%s has bounds only for the columns %v", e.Name, e.Bounded)
		}
	}
}

// The definition has no settings for a former archive, so its purge must keep those of the files.
func TestPurgeOfAnArchiveKeepsTextUUIDs(t *testing.T) {
	for _, isFormer := range []bool{false, true} {
		w := newWorld(t)
		w.AddItems()
		w.Write(0, 10)
		archive := func(o *Options) { o.TextUUID, o.KeepDropped = true, true }
		must(w.tryWith(archive))

		uuid := w.Schema.Columns[2:3]
		doomed := must(must(w.Rows(t.Context(), "events", must(w.Snapshot(t.Context(), "events", 0)).Request(1, uuid, 0))).Next())
		purge := &Purge{Columns: uuid, Select: func(b *batch.Batch, rows []uint64) {
			for row := range b.Rows {
				if string(b.Columns[0].Value(row).Bytes) != string(doomed.Columns[0].Value(0).Bytes) {
					rows[row/64] &^= 1 << (row % 64)
				}
			}
		}}
		w.Delete(0, 1)
		want := w.All()
		w.Delete(0, exported.TabletKeys) // the range is dropped

		must(w.tryWith(func(o *Options) {
			archive(o)
			o.Purge, o.Frozen, o.TextUUID = purge, isFormer, !isFormer
		}))
		if got := must(exported.Rows(t.Context(), on(w.disk), w.table().Snapshots[0], w.Schema.Columns)); !slices.Equal(got, want) {
			t.Errorf("former %t: got %q, want %q", isFormer, got, want)
		}
		w.checkText()
	}
}

func TestExportedUUIDsKeepTheirType(t *testing.T) {
	for remedy, isText := range map[string]bool{"set uuid: text again": true, "set uuid: binary again": false} {
		w := newWorld(t)
		w.Write(0, 5)
		must(w.tryWith(func(o *Options) { o.TextUUID = isText }))
		if _, err := w.tryWith(func(o *Options) { o.TextUUID = !isText }); err == nil || !strings.Contains(err.Error(), remedy) {
			t.Errorf("got %v, want the remedy %q", err, remedy)
		}
		must(w.tryWith(func(o *Options) { o.TextUUID = isText }))
		w.check()
	}
}

func TestTextUUIDsCanBeChosenWithTheFirstUUIDColumn(t *testing.T) {
	w := newWorld(t)
	w.Schema.Columns[2].Type.Kind = schema.Binary
	w.Write(0, 5)
	w.export()

	w.AddColumn(nil)
	w.Schema.Columns[4].Type.Kind = schema.UUID
	must(w.tryWith(asText))
	w.checkText()
}
