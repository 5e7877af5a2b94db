package erase

// Narrows a purge to the tablets and files that can have its rows.

import (
	"context"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/store"
	"nyala/store/batch"
)

const searchedKeys = 256 // for each call, which must end within peer.CallLimit

// narrows reports whether the purge may still exempt files of this tablet. The system tables are
// small, and a dead letter may match in ways that only its live row shows, so they exempt none.
func (d *tabletDelete) narrows() bool {
	return d.Purge && d.selection == d.selected.rows && (d.exempt == nil || len(d.exempt.RowSets) > 0)
}

// searchFiles takes the files with any version of these keys out of the exemption. If no replica
// responds, the purge exempts none, which only takes longer.
func (d *tabletDelete) searchFiles(ctx context.Context, keys [][]byte) {
	for some := range slices.Chunk(keys, searchedKeys) {
		if !d.narrows() {
			return
		}
		var found store.Exemption
		if t, ok := d.System.Catalog.Snapshot().Tablet(d.id); ok {
			var err error
			if found, err = d.Replicas.Exempt(ctx, t, some); err != nil {
				d.Logger.Warn("files not searched, the purge rewrites all that have dead rows", "tablet", d.id, "error", err)
			}
		}
		if d.exempt != nil {
			found = d.exempt.And(found)
		}
		d.exempt = &found
	}
}

// searchFilesOfDead is searchFiles for the selected rows that were dead before the pass.
func (d *tabletDelete) searchFilesOfDead(ctx context.Context) error {
	if d.selection != d.selected.rows {
		return nil
	}
	var keys [][]byte
	err := d.each(ctx, d.selection, d.id, d.at, true, func(b *batch.Batch, row int) error {
		d.noteKey(b, row)
		keys = append(keys, keyOf(d.plan.Schema, b, row))
		if len(keys) == searchedKeys {
			d.searchFiles(ctx, keys)
			keys = nil
		}
		return nil
	})
	d.searchFiles(ctx, keys)
	return err
}

// searchFilesOfRemnants takes the files with remnants out of the exemption.
func (d *tabletDelete) searchFilesOfRemnants(ctx context.Context) error {
	if d.exempt == nil || !d.narrows() {
		return nil
	}
	remnants, err := d.remnantsOf(ctx, d.selection, d.id, d.at)
	if remnants.Horizon != 0 {
		d.exempt = new(d.exempt.And(remnants.Exempt))
	}
	return err
}

// scope returns the tablets whose range and bucket allow for selected rows, or nil for all. It includes
// those in which the search found none, because files that they no longer use may have some.
func (r *run) scope(t *catalog.Table, of *selection) *catalog.PurgeScope {
	if !r.Purge {
		return nil
	}
	return &catalog.PurgeScope{Tablets: slices.Concat(read.Candidates(t, of.plan), droppedTablets(t), r.inCopies)}
}
