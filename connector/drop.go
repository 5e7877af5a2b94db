package connector

// Drops tables, and deletes what their connectors leave in the tables of the system.

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/replicas"
	"nyala/connector/internal/status"
	"nyala/connector/internal/system"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	clearAgain = time.Second      // after an error
	clearLimit = 20 * time.Second // that the answer to a drop waits for the dead letters to go
)

// deleteTable drops a table that is in the file of no node.
func (n *Node) deleteTable(w http.ResponseWriter, r *http.Request) error {
	if _, err := web.Parameters(r); err != nil {
		return err
	}
	name, view := r.PathValue("table"), n.catalog.Snapshot()
	t, ok := view.Table(name)
	if !ok {
		return web.NoTable(name)
	}
	out := api.DroppedTable{Table: name, Connectors: []string{}}
	for _, p := range t.Partitions {
		out.Tablets += len(p.Tablets)
	}
	for _, k := range view.Connectors {
		if k.Table == name {
			out.Connectors = append(out.Connectors, k.Name)
		}
	}
	if err := n.mayDrop(r.Context(), name, out.Connectors); err != nil {
		return err
	}
	done, err := n.system.Propose(r.Context(), catalog.DropTable{Table: name})
	if err != nil {
		return system.AsConflict(err)
	}
	n.log.Info("table dropped", "table", name, "tablets", out.Tablets, "connectors", out.Connectors)
	ctx, cancel := context.WithTimeout(r.Context(), clearLimit)
	defer cancel()
	view, err = n.catalog.Await(ctx, done.Generation)
	for ; err == nil && ctx.Err() == nil && clearing(view, name); view = n.catalog.Snapshot() {
		select {
		case <-view.Superseded():
		case <-ctx.Done():
		}
	}
	out.Clearing = err != nil || clearing(view, name)
	return web.WriteJSON(w, out)
}

func clearing(view *catalog.Snapshot, table string) bool {
	return slices.ContainsFunc(view.Clearing(), func(d catalog.DroppedConnector) bool { return d.Table == table })
}

// mayDrop refuses to drop a table that a node would make again, or go on writing.
func (n *Node) mayDrop(ctx context.Context, table string, connectors []string) error {
	if slices.ContainsFunc(catalog.SystemTables(1), func(t catalog.TableSpec) bool { return t.Name == table }) {
		return web.Errorf(http.StatusBadRequest, "system_table", "table %s belongs to nyala itself and cannot be dropped", table)
	}
	nodes := n.cluster.Nodes(ctx)
	var have, silent []string
	for _, name := range nodes.Names {
		l := nodes.Said[name]
		if l.Node.State == api.StateDown {
			silent = append(silent, name)
		} else if _, ok := l.Tables[table]; ok {
			have = append(have, name)
		}
	}
	if len(have) > 0 {
		what := ""
		if len(connectors) > 0 {
			what = " and what writes it (" + strings.Join(connectors, ", ") + ")"
		}
		return web.Errorf(http.StatusConflict, "table_in_file", "table %s is still in the configuration file of %s: take it%s out of the file, restart these nodes one after the other, and drop it then",
			table, strings.Join(have, ", "), what)
	}
	if len(silent) > 0 {
		return web.Errorf(http.StatusConflict, "node_down", "%s cannot be asked whether table %s is still in its configuration file: start it with the present file, and drop the table then", strings.Join(silent, ", "), table)
	}
	return nil
}

// clearDropped deletes what dropped connectors have left, while this node leads the system group.
// Each step may be repeated, so the next leader goes on wherever this one stopped.
func (n *Node) clearDropped(ctx context.Context) {
	for ctx.Err() == nil {
		view := n.catalog.Snapshot()
		pause := replicas.ReconcileInterval
		if left := view.Clearing(); len(left) > 0 && n.system.Leads() {
			err := n.clear(ctx, view, left)
			n.failures.Attempted(status.WorkClearDropped, "", err)
			if err != nil && ctx.Err() == nil {
				n.log.Warn("dead letters of a dropped table not deleted yet", "error", err, "again", clearAgain)
				pause = clearAgain
			}
		}
		select {
		case <-view.Superseded():
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// clear deletes the dead letters, gaps and replays of connectors. They would be taken for those of
// the next connectors of these names: a record that was a dead letter would be one for ever. First
// the dead letters refuse what the old connectors may still send.
func (n *Node) clear(ctx context.Context, view *catalog.Snapshot, left []catalog.DroppedConnector) error {
	for _, d := range left {
		for _, id := range view.TabletsHolding(schema.DeadLettersTable) {
			entry := store.ForgetEntry(offsets.SettingsFloor{Connector: d.Connector, Version: d.Version + 1})
			if _, err := n.replicas.ProposeEntry(ctx, id, entry); err != nil {
				return err
			}
		}
		for _, table := range catalog.SystemTables(1) {
			if err := n.deleteRowsOf(ctx, table.Name, table.Schema, d.Connector); err != nil {
				return fmt.Errorf("connector: rows of %s in %s: %w", d.Connector, table.Name, err)
			}
		}
	}
	for _, d := range left {
		if _, err := n.system.Propose(ctx, catalog.DropTable{Table: d.Table, Cleared: true}); err != nil {
			return err
		}
	}
	return nil
}

// deleteRowsOf deletes a connector's rows in a table of the system.
func (n *Node) deleteRowsOf(ctx context.Context, table string, s *schema.Schema, connector string) error {
	var keys []string
	for _, c := range s.Columns[:len(s.Key)] { // the key comes first in these tables
		keys = append(keys, c.Name)
	}
	rows, err := n.reader.Rows(ctx, table, query.Request{Columns: keys, Where: []string{"connector = '" + connector + "'"}})
	if err != nil {
		return err
	}
	defer rows.Stream.Close()
	writer := ingest.TableWriter{Router: n.router, Write: n.writeRows}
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
