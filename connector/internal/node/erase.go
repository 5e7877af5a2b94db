package node

// Connects deletes, purges and archives to the node.

import (
	"context"
	"fmt"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/export"
	"nyala/connector/internal/erase"
)

func (n *Node) newEraser() *erase.Server {
	return &erase.Server{
		System: n.System, Reader: n.Reader, Scheduler: n.scheduler, Peers: n.Peers, Failures: n.failures, Nodes: n.Cluster.Nodes,
		Config: func() *configs.Config { return n.Definition.Now().Config }, Times: n.Clocks.Times, WriteRows: n.Router.WriteRows,
		Logger: n.log,
	}
}

// awaitsArchive implements lake.SchedulerOptions.Awaited.
func (n *Node) awaitsArchive(e configs.Export) bool {
	return n.Catalog.Snapshot().AwaitsArchive(e.Table, e.Location(), n.Clocks.Times())
}

// noteArchive implements lake.SchedulerOptions.Archived.
func (n *Node) noteArchive(ctx context.Context, e configs.Export, s *export.Snapshot) error {
	view := n.Catalog.Snapshot()
	t, ok := view.Table(e.Table)
	if !ok || s.TableID != fmt.Sprintf("%s/%d", view.Cluster.ID, t.ID) {
		return nil // no range is dropped until a later export is noted
	}
	ctx, cancel := context.WithTimeout(ctx, n.System.Timeout())
	defer cancel()
	archive := catalog.Archive{Location: e.Location(), At: catalog.Micros(s.Timestamp)}
	_, err := n.System.Commit(ctx, catalog.NoteArchive{Table: t.ID, Archive: archive})
	return err
}
