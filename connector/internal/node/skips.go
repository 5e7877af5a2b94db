package node

// Records the offsets that seeks have skipped.

import (
	"context"

	"nyala/connector/catalog"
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

// recordSkips implements control.Leader.RecordSkips.
func (t *systemTables) recordSkips(ctx context.Context, k *catalog.Connector) error {
	rows := ingest.SystemRows(schema.Gaps())
	for _, run := range k.Ended {
		for _, s := range run.Skipped {
			ingest.AppendGap(rows, s.Source(k.Name), s.Name, offsets.Range{First: s.First, Next: s.Next},
				catalog.SkipReason, int64(run.Ended))
		}
	}
	if rows.Rows() == 0 {
		return nil
	}
	writer := ingest.TableWriter{Router: t.router, Write: t.router.WriteRows}
	return writer.WriteRows(ctx, schema.GapsTable, rows, batch.Insert)
}
