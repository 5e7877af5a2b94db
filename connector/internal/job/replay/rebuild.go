package replay

// Claims of tables that are being rebuilt, or have been.

import (
	"context"
	"net/http"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Finish applies a connector's existing claims.
func (s *Replayer) Finish(ctx context.Context, connector string) error {
	return s.resend(ctx, connector)
}

// sendable returns the claims to send, by table. It leaves out those from before a rebuild: their
// rows were copied, and the new tablets' ledgers would not deduplicate them.
func (r *Replay) sendable(ctx context.Context, open *openClaims) (map[string][]int, error) {
	view, err := r.System.Latest(ctx)
	if err != nil {
		return nil, err
	}
	byTable, marks := open.byTable(view), ingest.SystemRows(schema.Replays())
	for table, rows := range byTable {
		if view.Swapping(table) { // the final pass may already have been read
			return nil, web.Errorf(http.StatusConflict, "table_rebuilding", "%s", view.Rebuild.Busy())
		}
		t, ok := view.Table(table)
		byTable[table] = slices.DeleteFunc(rows, func(row int) bool {
			outdated := ok && open.predates(row, t)
			if outdated && !open.marked(row) {
				open.appendMark(marks, row, r.Now().UnixMicro(), "the table was rebuilt during the replay: no row was written")
			}
			return outdated
		})
		if len(byTable[table]) == 0 {
			delete(byTable, table)
		}
	}
	if marks.Rows() > 0 {
		err = r.writer.WriteRows(ctx, schema.ReplaysTable, marks, batch.Upsert)
	}
	return byTable, err
}

// predates reports whether a claim has a row of a table that t replaced.
func (o *openClaims) predates(row int, t *catalog.Table) bool {
	if t.Rebuilt.Schema == 0 {
		return false
	}
	w, err := batch.ParseWrite(slices.Clone(o.Columns[replayRow].Bytes(row))) // a copy is aligned
	return err == nil && w.Header.SchemaVersion < t.Rebuilt.Schema
}
