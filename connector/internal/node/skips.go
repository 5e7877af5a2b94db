package node

// Copies the gaps of the catalog to nyala.gaps.

import (
	"context"

	"nyala/connector/catalog"
	"nyala/connector/internal/replicas"
	"nyala/connector/internal/status"
	"nyala/connector/read"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// systemTables reads and writes the system tables outside of connectors.
type systemTables struct {
	reader *read.Reader
	router *router
}

// copyGaps writes new gaps while this node leads the system group. Writing is idempotent, so a new
// leader writes all of them. So does a new life of a connector, which follows a recovery or restore.
func (n *Node) copyGaps(ctx context.Context) {
	copied := map[string][2]int{} // by connector: its life, and the number of its gaps
	for ctx.Err() == nil {
		view := n.Catalog.Snapshot()
		for _, k := range view.Connectors {
			state := [2]int{int(k.Life), len(k.Gaps)}
			if len(k.Gaps) == 0 || copied[k.Name] == state || !n.System.Leads() {
				continue
			}
			err := n.copyGapsOf(ctx, k)
			n.failures.Attempted(status.WorkRecordGaps, "", err)
			if err != nil {
				break
			}
			copied[k.Name] = state
		}
		view.Pace(ctx)
		view.AwaitChange(ctx, replicas.ReconcileInterval)
	}
}

// copyGapsOf first checks that the connector still exists, because the rows of a dropped one are
// deleted.
func (n *Node) copyGapsOf(ctx context.Context, k *catalog.Connector) error {
	ctx, cancel := context.WithTimeout(ctx, n.System.Timeout())
	defer cancel()
	view, err := n.System.Barrier(ctx, 0)
	if err != nil {
		return err
	}
	if now, ok := view.Connector(k.Name); ok {
		return n.systemTables.recordSkips(ctx, now)
	}
	return nil
}

// recordSkips implements control.Leader.RecordSkips.
func (t *systemTables) recordSkips(ctx context.Context, k *catalog.Connector) error {
	rows := ingest.SystemRows(schema.Gaps())
	for _, g := range k.AllGaps() {
		ingest.AppendGap(rows, g.Source(k.Name), g.Name, offsets.Range{First: g.First, Next: g.Next}, g.Reason, int64(g.At))
	}
	if rows.Rows() == 0 {
		return nil
	}
	writer := ingest.TableWriter{Router: t.router, Write: t.router.WriteRows}
	return writer.WriteRows(ctx, schema.GapsTable, rows, batch.Insert)
}
