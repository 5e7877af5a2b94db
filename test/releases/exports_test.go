package releases

// The exports of the table events, which the working tree must read and continue.

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"nyala/connector/export/place"
	"nyala/store/schema"
	"nyala/store/vfs"
	"nyala/test/internal/rig"
	"nyala/tools/exported"
)

// checkOldExports loads the release's Parquet files into new tables.
func (f *fixture) checkOldExports() {
	f.createTable("from_once")
	f.cluster.Nyala(f, "load", "from_once", f.path("destinations", "once", "events"))
	f.wantEqual("the one-time export", f.rows(f.cluster.Any(), "from_once"), f.expected("saved", "events"))
	f.wantFolders("saved")
}

// checkContinuedExports checks that each export gets the changes since the release last wrote it.
func (f *fixture) checkContinuedExports() {
	f.runExports()
	f.wantIceberg("continued")
	f.wantFolders("continued")

	// An export of 0.1.0 cannot be the base of another.
	if f.minor >= 2 {
		changes := f.path("destinations", "changes")
		f.cluster.Nyala(f, "export", "events", "--to", changes, "--since", f.path("destinations", "once", "events", "_manifest.json"))
		f.load("from_once", "delete", filepath.Join(changes, "events.deleted"))
		f.load("from_once", "upsert", filepath.Join(changes, "events"))
		f.wantEqual("the one-time export with its changes", f.rows(f.cluster.Any(), "from_once"), f.expected("continued", "events"))
	}
}

// createTable adds an empty table with the columns of events.
func (f *fixture) createTable(name string) {
	const table = "tables:\n  - name: %s\n    primary_key: [event_time, id]\n    columns:%s"
	f.write("added.yaml", fmt.Appendf(nil, table, name, f.read("columns.yaml")))
	f.cluster.Nyala(f, "apply", f.path("added.yaml"), "--add", "--yes")
}

// load loads the Parquet files below a folder.
func (f *fixture) load(table, op, dir string) {
	args := []string{"load", table, "--op", op}
	rig.Check(f, filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		if filepath.Ext(name) == ".parquet" {
			args = append(args, name)
		}
		return err
	}))
	f.cluster.Nyala(f, args...)
}

// wantFolders compares the export with format: parquet, if there is one, with the rows of a stage.
func (f *fixture) wantFolders(stage string) {
	if !f.has("destinations", "folders") {
		return
	}
	table := "from_folders_" + stage
	f.createTable(table)
	f.load(table, "upsert", f.path("destinations", "folders"))
	f.wantEqual("the "+stage+" folders", f.rows(f.cluster.Any(), table), f.expected(stage, "events"))
}

// wantIceberg compares the newest Iceberg snapshot, if there is one, with the rows of a stage. The
// columns id and round tell each version of a row from all others.
func (f *fixture) wantIceberg(stage string) {
	if !f.has("destinations", "iceberg") {
		return
	}
	var want []string
	for _, line := range f.expected(stage, "events") {
		var row struct{ ID, Round int }
		rig.Check(f, json.Unmarshal([]byte(line), &row))
		want = append(want, fmt.Sprintf("%d|%d", row.ID, row.Round))
	}
	slices.Sort(want)

	lake := rig.Must(place.Open(f.path("destinations", "iceberg", "events"), place.Options{FS: vfs.OS()}))
	snapshots, err := exported.Snapshots(f.Context(), lake)
	rig.Check(f, err)
	got, err := exported.Rows(f.Context(), lake, snapshots[len(snapshots)-1], []schema.Column{
		{ID: 2, Name: "id", Type: schema.Type{Kind: schema.Int64}},
		{ID: 3, Name: "round", Type: schema.Type{Kind: schema.Int32}},
	})
	rig.Check(f, err)
	f.wantEqual("the "+stage+" Iceberg export", got, want)
}
