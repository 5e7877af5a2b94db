package disk

// Verifies a DiskRowSet of a stopped node.

import (
	"cmp"
	"fmt"
	"path"

	"nyala/store/internal/deletion"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// checkCacheBytes is enough for the indexes of one rowset.
const checkCacheBytes = 64 << 20

// Check verifies the content of a rowset whose files have the right hashes.
func Check(fsys vfs.FS, dir string, r manifest.Listing) error {
	if r.IsCold() {
		return nil // the hashes cover all that is here
	}
	base := path.Join(dir, manifest.BaseName(r.ID))
	if err := rowset.Verify(fsys, base); err != nil {
		return fmt.Errorf("store: %w", err)
	}
	source := &Source{FS: fsys, Dir: dir, Cache: &rowset.Cache{}, Owner: NewDirectory(),
		OtherCopy: func(string) rowset.OtherCopy { return nil }}
	source.Cache.SetLimit(checkCacheBytes)
	listed := r.Summary
	r.Summary = nil
	d, err := source.Open(r, &schema.Schema{})
	if err != nil {
		return err
	}
	defer d.Release()
	if listed != nil && !manifest.SameSummary(listed, d.Summary) {
		return fmt.Errorf("store: %s: got %+v, want %+v according to the manifest: %w", base, *d.Summary, *listed, rowset.ErrCorrupt)
	}
	return d.checkDeletions()
}

// checkDeletions verifies that each dead row is deleted once, and after its insertion.
func (d *RowSet) checkDeletions() error {
	file, err := d.Load()
	if err != nil {
		return err
	}
	var wrong error
	dead := int64(0)
	for chunk := range d.chunks() {
		err := d.eachDeletion(chunk, deletion.EndOfTime, func(row uint32, inserted, deleted Timestamp) {
			dead++
			if deleted < inserted || (deleted == inserted && file.Schema().VersionColumn() < 0) {
				wrong = fmt.Errorf("store: rowset %s: row %d was inserted at %d but deleted at %d: %w",
					manifest.RowSetName(d.ID), row, inserted, deleted, rowset.ErrCorrupt)
			}
		})
		if err := cmp.Or(err, wrong); err != nil {
			return err
		}
	}
	if dead != d.DeadRows() {
		return fmt.Errorf("store: rowset %s: got %d dead rows, want %d: %w",
			manifest.RowSetName(d.ID), dead, d.DeadRows(), rowset.ErrCorrupt)
	}
	return nil
}
