//go:build external

package acceptance

// The scheduled export that an upgrade must continue.

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"

	"nyala/connector/export/place"
	"nyala/store/schema"
	"nyala/store/vfs"
	"nyala/test/internal/rig"
	"nyala/tools/exported"
)

// revisedExport runs only when the test requests it, except for its first run.
const revisedExport = "\nexports:\n  - {table: revised, to: '%s', every: 1d}"

var revisedColumns = []schema.Column{
	{ID: 1, Name: "id", Type: schema.Type{Kind: schema.Int64}},
	{ID: 2, Name: "round", Type: schema.Type{Kind: schema.Decimal, Precision: 9}},
}

func (r *trial) lake() string { return filepath.Join(r.destinations(), "lake", "revised") }

// export runs the scheduled export of the table revised. Its new snapshot must have the model's rows,
// and every snapshot of an earlier call must still have its own, whichever release wrote it.
func (r *revisions) export() {
	r.cluster.Await(r, "an export", func() error {
		response, err := r.cluster.Any().Client().Do(r.ctx, http.MethodPost, "/api/v1/exports", nil, nil)
		if err != nil {
			return err // the writer may be moving to another node
		}
		return response.Body.Close()
	})

	lake, err := place.Open(r.lake(), place.Options{FS: vfs.OS()})
	rig.Check(r, err)
	snapshots, err := exported.Snapshots(r.ctx, lake)
	rig.Check(r, err)

	var rows []string
	for id, round := range r.rounds {
		rows = append(rows, fmt.Sprintf("%d|%d", id, round))
	}
	slices.Sort(rows)
	r.exports[snapshots[len(snapshots)-1].ID] = rows

	found := 0
	for _, snapshot := range snapshots {
		want, known := r.exports[snapshot.ID]
		if !known {
			continue // the export's first run
		}
		found++
		got, err := exported.Rows(r.ctx, lake, snapshot, revisedColumns)
		rig.Check(r, err)
		if !slices.Equal(got, want) {
			r.Fatalf("after round %d, the %d rows of snapshot %d differ from the model's %d", r.round, len(got), snapshot.ID, len(want))
		}
	}
	if found != r.round {
		r.Fatalf("after round %d, the export has the snapshots of only %d rounds", r.round, found)
	}
}
