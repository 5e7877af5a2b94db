package folders

import (
	"slices"
	"strings"
	"testing"

	"nyala/connector/internal/folderstest"
	"nyala/store/schema"
)

// without returns the rows that do not have an id.
func without(rows []string, id string) []string {
	return slices.DeleteFunc(slices.Clone(rows), func(row string) bool { return strings.HasPrefix(row, id+"|") })
}

// newWorldWithDroppedDays has daily folders that the table has in full, in part, and not at all.
func newWorldWithDroppedDays(t *testing.T) (w *world, dropped []string) {
	w = newWorld(t)
	w.export.Path, w.export.TimeZone, w.export.FileBytes = "dt={yyyy}-{MM}-{dd}", "Europe/Berlin", 3000
	for at := midnight - 4*day; at < w.now; at += 12 * hour {
		w.write(at-minute, 0, 100)
	}
	w.run()
	return w, w.drop(midnight - 2*day)
}

func TestPurgeReachesFoldersThatTheTableHasDropped(t *testing.T) {
	w, dropped := newWorldWithDroppedDays(t)
	if outOfReach := w.purge(7, 8); outOfReach != "" {
		t.Error(outOfReach)
	}
	w.wantTable(without(dropped, "7")...)
}

func TestPurgeOfAFormerExport(t *testing.T) {
	w, _ := newWorldWithDroppedDays(t)
	want := without(w.folders().Rows(), "7")
	o := w.options(w.disk)
	o.Export.Folders.Path = ""

	outOfReach, err := PurgeFormer(t.Context(), o, w.selection("id = 7", false))
	if all := w.folders(); err != nil || outOfReach != nil || all.Check() != nil || !slices.Equal(all.Rows(), want) {
		t.Errorf("got %v, %v, and %d rows, want %d", outOfReach, err, len(all.Rows()), len(want))
	}
}

func TestPurgeChangesNothingElseInFoldersThatIgnoreChanges(t *testing.T) {
	w := newWorld(t)
	w.export.IgnoreChanges = true
	w.write(midnight, 0, 10)
	w.run()
	want := without(w.folders().Rows(), "7")

	w.write(midnight, 5, 20)
	w.purge(7, 8)
	if all := w.folders(); all.Check() != nil || !slices.Equal(all.Rows(), want) {
		t.Errorf("got %v", all.Rows())
	}

	// The folder has an earlier text of this row, which only a rewrite from the table removes.
	text := w.rows[rowKey{6, midnight}].text
	w.delete(6, 7)
	_, outOfReach, err := Purge(t.Context(), w.options(w.disk), w.selection("text = '"+text+"'", true))
	if err != nil || outOfReach != nil {
		t.Fatal(outOfReach, err)
	}
	w.wantTable()
}

func TestPurgeReachesOlderCopies(t *testing.T) {
	w := newWorldOfCopies(t)
	w.write(midnight, 0, 300)
	w.run()
	w.now += day
	w.run()
	want := without(w.folders().Rows(), "7")

	w.write(midnight, 200, 400) // the newest copy must not get these rows
	outOfReach := w.purge(7, 8)
	if all := w.folders(); outOfReach != "" || all.Check() != nil || !slices.Equal(all.Rows(), want) {
		t.Errorf("got %q, and %d rows, want %d", outOfReach, len(all.Rows()), len(want))
	}

	_, notes, err := Purge(t.Context(), w.options(w.disk), w.selection("text = 'x'", true))
	if err != nil || len(notes) != 1 || !strings.Contains(notes[0], "earlier versions") || !strings.Contains(notes[0], "2 folders") {
		t.Errorf("got %q, %v", notes, err)
	}
}

func TestPurgeNamesTheFilesOfAnotherProgram(t *testing.T) {
	w, _ := newWorldWithDroppedDays(t)
	if err := on(w.disk).Put(t.Context(), "dt=2026-12-31/copy.parquet", nil); err != nil {
		t.Fatal(err)
	}
	if got := w.purge(7, 8); got != "the files of another program in the folder /lake/events/dt=2026-12-31" {
		t.Errorf("got %q", got)
	}
}

func TestPurgeNamesTheFoldersThatItCannotSearch(t *testing.T) {
	w := newWorld(t)
	w.export.Columns = "at,text"
	w.write(midnight-day, 0, 10)
	w.run()
	w.drop(midnight)
	if got := w.purge(7, 8); !strings.Contains(got, "the folder /lake/events/dt=2027-01-03/hr=00") || len(w.folders().Rows()) != 10 {
		t.Errorf("got %q", got)
	}

	w, _ = newWorldWithDroppedDays(t)
	w.rebuild(func(*schema.Schema) {})
	w.alter(func(s *schema.Schema) { s.Columns[2].Name = "words" })
	_, notes, err := Purge(t.Context(), w.options(w.disk), w.selection("words = 'x'", true))
	if err != nil || len(notes) != 1 || !strings.Contains(notes[0], "3 folders of /lake/events, from dt=2026-12-31 to dt=2027-01-02") {
		t.Errorf("got %q, %v", notes, err)
	}
}

func TestPurgeReachesFoldersFromBeforeARebuild(t *testing.T) {
	w, _ := newWorldWithDroppedDays(t)
	oldColumns := w.schema.Columns
	oldest := func() *folderstest.Folder {
		return must(folderstest.Read(t.Context(), on(w.disk), oldColumns))["dt=2026-12-31"]
	}
	want := without(oldest().Rows, "7")

	w.rebuild(func(*schema.Schema) {})
	if outOfReach := w.purge(7, 8); outOfReach != "" || oldest().Check() != nil || !slices.Equal(oldest().Rows, want) {
		t.Errorf("got %q, and %d rows, want %d", outOfReach, len(oldest().Rows), len(want))
	}
}

func TestPurgeSearchesAColumnWhoseNameIsReused(t *testing.T) {
	w, dropped := newWorldWithDroppedDays(t)
	oldColumns, text := w.schema.Columns, strings.Split(dropped[0], "|")[2]
	w.alter(func(s *schema.Schema) {
		s.Columns[2].ID = s.LastID() + 1
		s.Columns[2].Since = s.Version
	})

	_, _, err := Purge(t.Context(), w.options(w.disk), w.selection("text = '"+text+"'", true))
	rows := must(folderstest.Read(t.Context(), on(w.disk), oldColumns)).Rows()
	if err != nil || slices.Contains(rows, dropped[0]) || !slices.Contains(rows, dropped[1]) {
		t.Errorf("got %v, and %d rows", err, len(rows))
	}
}
