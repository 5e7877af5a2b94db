package node

// Deletes the rows that the connectors of dropped tables leave in the system tables.

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/replicas"
	"nyala/connector/internal/status"
	"nyala/connector/internal/system"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/schema"
)

const clearAgain = time.Second // retry delay after an error

// systemTables reads and deletes the rows that connectors leave in the system tables.
type systemTables struct {
	system   *system.Group
	reader   *read.Reader
	router   *router
	failures *status.Failures
	log      *slog.Logger
}

// clearDropped deletes what dropped connectors left, while this node leads the system group. Each
// step is idempotent, so the next leader resumes wherever this one stopped.
func (t *systemTables) clearDropped(ctx context.Context) {
	for ctx.Err() == nil {
		view := t.system.Catalog.Snapshot()
		pause := replicas.ReconcileInterval
		if left := view.Clearing(); len(left) > 0 && t.system.Leads() {
			err := t.clear(ctx, view, left)
			t.failures.Attempted(status.WorkClearDropped, "", err)
			if err != nil && ctx.Err() == nil {
				t.log.Warn("dead letters of a dropped table not deleted yet", "error", err, "again", clearAgain)
				pause = clearAgain
			}
		}
		view.AwaitChange(ctx, pause)
	}
}

// clear deletes the dead letters, gaps and replays of connectors. Otherwise a later connector of
// the same name would inherit them, and a dead letter would remain one forever. It first fences the
// dead-letter tablets against what the old connectors may still send.
func (t *systemTables) clear(ctx context.Context, view *catalog.Snapshot, left []catalog.DroppedConnector) error {
	for _, d := range left {
		for _, id := range view.TabletsHolding(schema.DeadLettersTable) {
			entry := store.ForgetEntry(offsets.SettingsFloor{Connector: d.Connector, Version: d.Version + 1})
			if _, err := t.router.replicas.ProposeEntry(ctx, id, entry); err != nil {
				return err
			}
		}
		for _, table := range catalog.SystemTables(1) {
			if err := t.deleteRowsOf(ctx, table.Name, table.Schema, d.Connector); err != nil {
				return fmt.Errorf("connector: rows of %s in %s: %w", d.Connector, table.Name, err)
			}
		}
	}
	for _, d := range left {
		if _, err := t.system.Propose(ctx, catalog.DropTable{Table: d.Table, Cleared: true}); err != nil {
			return err
		}
	}
	return nil
}

// deleteRowsOf deletes a connector's rows from a system table.
func (t *systemTables) deleteRowsOf(ctx context.Context, table string, s *schema.Schema, connector string) error {
	var keys []string
	for _, c := range s.Columns[:len(s.Key)] { // the key comes first in these tables
		keys = append(keys, c.Name)
	}
	rows, err := t.reader.Rows(ctx, table, query.Request{Columns: keys, Where: []string{"connector = '" + connector + "'"}})
	if err != nil {
		return err
	}
	defer rows.Stream.Close()
	writer := ingest.TableWriter{Router: t.router, Write: t.router.WriteRows}
	return read.Each(rows.Stream, func(b *batch.Batch) error {
		if b.Rows == 0 {
			return nil
		}
		gone := ingest.SystemRows(s)
		for row := range b.Rows {
			for i := range gone.Columns {
				if i < len(keys) {
					gone.Columns[i].AppendValue(b.Columns[i].Value(row))
				} else {
					gone.Columns[i].AppendNull()
				}
			}
		}
		return writer.WriteRows(ctx, table, gone, batch.Delete)
	})
}
