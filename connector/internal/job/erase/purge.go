package erase

// The steps of a purge that follow the delete.

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/coldstore"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/internal/codes"
	"nyala/internal/wait"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/schema"
)

const downAfter = 10 * time.Second // how long a purge waits for a node that does not respond

// removeDroppedColumns compacts away the dropped columns that had the name of one in the condition.
// They cannot be searched, but nobody needs their values.
func (r *run) removeDroppedColumns(ctx context.Context) error {
	if len(droppedWithSameName(r.selected.rows.requested)) == 0 {
		return nil
	}
	return r.compact(ctx, r.target())
}

func (r *run) compact(ctx context.Context, t *catalog.Table) error {
	for _, id := range read.AllTablets(t) {
		view := r.System.Catalog.Snapshot()
		if tablet, ok := view.Tablet(id); ok {
			if err := r.TabletWork.CompactOnLeader(ctx, view, tablet); err != nil {
				return fmt.Errorf("table %s: removing a dropped column: %w", t.Name, err)
			}
		}
	}
	return nil
}

// droppedWithSameName lists the dropped columns and fields that had the name of one in a plan's
// conditions.
func droppedWithSameName(plan *query.Plan) (found []schema.Former) {
	ids := plan.Condition().Columns()
	for _, path := range plan.Condition().Paths() {
		ids = append(ids, path.IDs...)
	}
	for d := range plan.Schema.AllDropped() {
		named := func(id schema.ColumnID) bool { return d.WasNamed(plan.Schema.ByID(id).Name) }
		if d.Until > 1 && slices.ContainsFunc(ids, named) { // 1: before a rebuild
			found = append(found, *d)
		}
	}
	return found
}

// eachInTable visits the selected rows that are live now.
func (s *Server) eachInTable(ctx context.Context, of *selection, visit func(*batch.Batch, int)) error {
	settled, err := s.settle(ctx, of.table, read.AllTablets)
	for i := 0; err == nil && i < len(settled.Tablets); i++ {
		err = s.each(ctx, of, settled.Tablets[i], settled.Timestamp, false, func(b *batch.Batch, row int) error {
			visit(b, row)
			return nil
		})
	}
	return err
}

// mayStore reports whether any of the tablets has a selected row, live or dead, or cannot be read.
func (s *Server) mayStore(ctx context.Context, of *selection, tablets []catalog.TabletID, at int64) bool {
	return slices.ContainsFunc(tablets, func(id catalog.TabletID) bool {
		found, err := s.finds(ctx, of, id, at, false)
		if !found && err == nil {
			found, err = s.storesDead(ctx, of, id, at)
		}
		return found || err != nil
	})
}

// mayStoreRemnants reports whether any of the tablets has remnants, or cannot be read.
func (r *run) mayStoreRemnants(ctx context.Context, of *selection, tablets []catalog.TabletID, at int64) bool {
	return slices.ContainsFunc(tablets, func(id catalog.TabletID) bool {
		remnants, err := r.remnantsOf(ctx, of, id, at)
		return remnants.Horizon != 0 || err != nil
	})
}

// droppedTablets lists the tablets that retention has dropped, but keeps for the table's history.
func droppedTablets(t *catalog.Table) (ids []catalog.TabletID) {
	for _, d := range t.Dropped {
		ids = append(ids, d.Tablets...)
	}
	return ids
}

// record starts the work of the nodes.
func (r *run) record(ctx context.Context) error {
	s, err := r.settle(ctx, r.target(), func(*catalog.Table) []catalog.TabletID { return nil })
	if err != nil {
		return err
	}
	of := r.selected.of(r.Table)
	forget := len(droppedWithSameName(of.requested)) > 0
	if !forget {
		forget = r.mayStore(ctx, of, droppedTablets(s.Table), s.Timestamp)
	}
	if !forget {
		forget = r.mayStoreRemnants(ctx, of, droppedTablets(s.Table), s.Timestamp)
	}
	_, err = r.commit(ctx, catalog.RecordPurge{Table: s.Table.ID, Forget: forget, Scope: r.scope(s.Table, of)})
	return err
}

// awaitNodes waits until each node has cleaned its disks, or cannot for now.
func (r *run) awaitNodes(ctx context.Context) error {
	began, heard := time.Now(), map[string]time.Time{}
	var files rewrites
	for wait.Sleep(ctx, time.Second) {
		reports, view := r.Cluster.Nodes(ctx).Said, r.System.Catalog.Snapshot()
		var waits []string
		var left int64
		for _, n := range view.Nodes {
			l, configured := reports[n.Name]
			if configured && l.Node.State != api.StateDown && !isStalled(l.Node) && !r.lacksColdStorage(view, l) {
				heard[n.Name] = time.Now()
			}
			if n.PurgeDue != 0 && time.Since(cmp.Or(heard[n.Name], began)) < downAfter {
				waits = append(waits, "node "+n.Name+": "+cmp.Or(l.Purging, l.Node.State))
				left += l.PurgeBytes
			}
		}
		if len(waits) == 0 {
			r.listNodes(view, reports)
			return nil
		}
		if !files.report(&r.progress, left) {
			r.step("waiting for %s", waits[0])
		}
	}
	return ctx.Err()
}

// purgeCold follows awaitNodes, because an object is garbage only once all replicas have replaced it.
func (r *run) purgeCold(ctx context.Context) error {
	for _, what := range r.ColdRanges.Purge(ctx, r.target()) {
		r.remains("%s", what)
	}
	return ctx.Err()
}

// lacksColdStorage reports whether a node cannot clean its disks until cold storage responds. Either it may
// have to rewrite cold files, or a write to any table waits, and keeps the log from being truncated.
func (r *run) lacksColdStorage(view *catalog.Snapshot, l api.Local) bool {
	failing := slices.Collect(maps.Values(l.FailingWork))
	rewritesCold := len(view.Offloaded(r.target())) > 0
	return slices.Contains(failing, store.WorkColdRead) || rewritesCold && slices.Contains(failing, coldstore.WorkRead)
}

// isStalled reports whether a node runs, but has a fault that keeps its replicas from catching up.
func isStalled(n api.Node) bool {
	return n.Withdrawn != nil && (n.Withdrawn.Code == codes.BrokenLink || n.Withdrawn.Code == codes.HungDisk)
}
