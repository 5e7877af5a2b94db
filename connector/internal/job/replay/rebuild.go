package replay

// Replays across rebuilds and recoveries: the claims of rebuilt tables, and the replayed dead
// letters that a tablet lost.

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/job"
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
				open.appendMark(marks, row, r.Clocks.Timestamp().UnixMicro(), "the table was rebuilt during the replay: no row was written")
			}
			return outdated
		})
		if len(byTable[table]) == 0 {
			delete(byTable, table)
		}
	}
	if marks.Rows() > 0 && !r.request.Dry {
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

const resendLimit = time.Hour // timeout of one attempt

// jobs implements job.Source. A recovery starts a new incarnation of a connector, whose claims are
// then applied again. Kafka's records are re-read from the checkpoints, but nothing else would
// rewrite these rows. Each new leader repeats that, and the ledgers deduplicate it.
func (s *Replayer) jobs(view *catalog.Snapshot) []job.Spec {
	done := func(k *catalog.Connector) bool {
		incarnation, _ := s.resent.Load(k.Name)
		return k.Life == 0 || incarnation == k.Life
	}
	return []job.Spec{{
		Kind: catalog.JobReplay, Key: "recovered", Subject: "recovered tables", Quiet: true, Work: workResend,
		Required: "rows that a recovery lost would stay missing",
		Due:      func() bool { return len(slices.DeleteFunc(slices.Clone(view.Connectors), done)) > 0 },
		Step: func(ctx context.Context, a *job.Attempt) (err error) {
			for _, k := range slices.DeleteFunc(slices.Clone(a.View.Connectors), done) {
				if failed := s.resend(ctx, k.Name); failed != nil {
					err = fmt.Errorf("connector %s: %w", k.Name, failed)
					continue
				}
				s.resent.Store(k.Name, k.Life)
			}
			return err
		},
	}}
}

// resend applies a connector's existing claims, and creates no new ones.
func (s *Replayer) resend(ctx context.Context, connector string) error {
	ctx, cancel := context.WithTimeout(ctx, resendLimit)
	defer cancel()
	r := s.newReplay(Request{})
	err := r.apply(ctx, textIs("connector", connector))
	if r.progress.Finished > 0 {
		s.Logger.Info("replayed dead letters restored", "connector", connector, "rows", r.progress.Finished)
	}
	return err
}
