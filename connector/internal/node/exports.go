package node

// Connects scheduled exports to their records in the catalog.

import (
	"context"
	"fmt"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/export"
	"nyala/connector/web"
)

// awaitsArchive implements lake.SchedulerOptions.Awaited.
func (n *Node) awaitsArchive(e configs.Export) bool {
	return n.Catalog.Snapshot().AwaitsArchive(e.Table, e.Location(), n.Clocks.Times())
}

// knownExport implements lake.SchedulerOptions.Known.
func (n *Node) knownExport(ctx context.Context, table, location string) (catalog.Export, error) {
	ctx, cancel := context.WithTimeout(ctx, n.System.Timeout())
	defer cancel()
	view, err := n.System.Barrier(ctx, 0)
	if err != nil {
		return catalog.Export{}, fmt.Errorf("the catalog is unavailable: %w", err)
	}
	t, ok := view.Table(table)
	if !ok {
		return catalog.Export{}, web.NoTable(table)
	}
	e, known := view.ExportAt(t, location)
	if !known && view.Format >= catalog.FormatJobs {
		_, err = n.System.Commit(ctx, catalog.NoteExport{Table: t.ID, Location: location})
	}
	return e, err
}

// noteExport implements lake.SchedulerOptions.Note.
func (n *Node) noteExport(ctx context.Context, s *export.Snapshot, note catalog.NoteExport) (err error) {
	view := n.Catalog.Snapshot()
	t, ok := view.TableByID(note.Table)
	if !ok || t.Name != s.Table || s.TableID != fmt.Sprintf("%s/%d", view.Cluster.ID, t.ID) {
		return fmt.Errorf("table %s was rebuilt, renamed or dropped during the export", s.Table)
	}
	ctx, cancel := context.WithTimeout(ctx, n.System.Timeout())
	defer cancel()
	note.Below = view.Due(t, n.Clocks.Times())
	if view.Format >= catalog.FormatJobs {
		_, err = n.System.Commit(ctx, note)
	} else if note.Archive {
		_, err = n.System.Commit(ctx, catalog.NoteArchive{Table: t.ID, Archive: catalog.Archive{Location: note.Location, At: note.At}})
	}
	return err
}
