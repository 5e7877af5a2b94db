package erase

// The tables that rebuilds and restores have left with the rows. A purge deletes none of their rows.

import (
	"context"
	"maps"
	"slices"
	"strings"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/store/batch"
	"nyala/store/schema"
)

const keysMax = 100 // that are searched in a copy, and printed

// listTables lists the tables that rebuilds and restores have left with the rows.
func (r *run) listTables(ctx context.Context) error {
	view := r.System.Catalog.Snapshot()
	var copies []*catalog.Table
	if !r.target().Retired {
		copies = view.Copies(r.target())
	}
	for _, t := range copies {
		r.listTable(ctx, view, t)
	}
	if view.Restore != nil {
		r.remains("backup %s, which is being restored, may have the rows too: repeat the command afterwards", view.Restore.Backup)
	}
	return ctx.Err()
}

// listTable also searches a copy by key, because its version of a row may have other values. Finding
// nothing proves nothing: an earlier purge may have erased the only rows that connect a key to the values.
func (r *run) listTable(ctx context.Context, view *catalog.Snapshot, t *catalog.Table) {
	const mayHave = "table %s, a copy by a rebuild or restore, may have the rows too: "
	r.mu.Lock()
	keys, moreKeys := strings.Join(slices.Sorted(maps.Keys(r.mu.keys)), " or "), r.mu.moreKeys
	r.mu.Unlock()
	switch {
	case r.copyHasKeys(ctx, view, t, keys):
		if moreKeys {
			keys += ", and others"
		}
		r.remains(mayHave+"drop it, and repeat the command. To keep it, purge both tables by these keys, which a repeated command "+
			"cannot find again (%s)", t.Name, keys)
	case r.copyMayStore(ctx, view, t):
		r.remains(mayHave+"purge or drop it, and repeat the command", t.Name)
	case r.byValue(r.selected.rows):
		if isOriginal := t.Lineage == "" && !t.Retired; isOriginal { // nobody should drop it for the sake of its copy
			r.outOfReach("table %s, of which this one is a copy, if its version of a row has other values", t.Name)
		} else {
			r.remains(mayHave+"a version with other values cannot be found there, so drop it, and repeat the command. "+
				"To keep it, purge both tables by key", t.Name)
		}
		r.update(func(d *api.Deletion) { d.UncheckedTables = append(d.UncheckedTables, t.Name) })
	}
}

// noteKey remembers the key of a selected row for listTable and selectLettersByKey.
func (d *tabletDelete) noteKey(b *batch.Batch, row int) {
	if d.selection != d.selected.rows || !d.byValue(d.selection) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.purged.add(d.table.ID, d.id, keyOf(d.plan.Schema, b, row))
	if d.mu.moreKeys {
		return
	}
	s := d.plan.Schema
	values := make([]schema.Value, len(s.Columns))
	for _, i := range s.Key {
		values[i] = b.Column(s.Columns[i].ID).Value(row)
	}
	if d.mu.keys == nil {
		d.mu.keys = map[string]bool{}
	}
	d.mu.keys[keyText(s, values)] = true
	d.mu.moreKeys = len(d.mu.keys) > keysMax
}

// copyHasKeys reports whether a copy may have a row that a condition on keys selects. It is false if the
// copy lacks their columns.
func (r *run) copyHasKeys(ctx context.Context, view *catalog.Snapshot, t *catalog.Table, keys string) bool {
	if keys == "" {
		return false
	}
	of, err := r.selectFrom(view, t.Name, []string{keys}, nil)
	if err != nil {
		return false
	}
	s, err := r.settle(ctx, t, func(t *catalog.Table) []catalog.TabletID { return read.Candidates(t, of.plan) })
	if err != nil {
		return true
	}
	return r.mayStore(ctx, of, slices.Concat(s.Tablets, droppedTablets(t)), s.Timestamp)
}

// copyMayStore reports whether a copy may have the selected rows. A search does not see dropped
// columns, so it first compacts a copy that may have the values in one. After any error the answer is
// yes: the copy is then listed, and the purge of the table itself still completes.
func (r *run) copyMayStore(ctx context.Context, view *catalog.Snapshot, t *catalog.Table) bool {
	of, err := r.selectRows(view, t.Name, r.selected.search)
	if err != nil {
		return true
	}
	if !r.DryRun && len(droppedWithSameName(of.requested)) > 0 {
		if len(t.Dropped) > 0 { // the compaction does not reach dropped ranges
			return true
		}
		if err := r.compact(ctx, t); err != nil {
			return true
		}
	}
	s, err := r.settle(ctx, t, func(t *catalog.Table) []catalog.TabletID { return read.Candidates(t, of.plan) })
	if err != nil {
		return true
	}
	if r.mayStore(ctx, of, slices.Concat(s.Tablets, droppedTablets(t)), s.Timestamp) {
		return true
	}
	if r.mayStoreRemnants(ctx, of, droppedTablets(t), s.Timestamp) {
		return true
	}
	return r.purgeRemnantsOfCopy(ctx, of, s) != nil
}

// purgeRemnantsOfCopy removes them instead of listing the copy, because one that is in use always has some.
func (r *run) purgeRemnantsOfCopy(ctx context.Context, of *selection, s *read.Settled) error {
	if r.DryRun || !r.byValue(of) {
		return nil
	}
	r.inCopies = append(r.inCopies, s.Tablets...)
	for _, id := range s.Tablets {
		d := &tabletDelete{run: r, selection: of, id: id, at: s.Timestamp}
		if err := d.purgeRemnants(ctx); err != nil {
			return err
		}
	}
	return nil
}
