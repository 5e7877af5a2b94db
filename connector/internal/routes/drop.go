package routes

// Drops tables.

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/system"
	"nyala/connector/web"
)

const clearLimit = 20 * time.Second // how long a drop request waits for the dead letters to be deleted

// deleteTable drops a table that no node's configuration file lists.
func (s *Routes) deleteTable(w http.ResponseWriter, r *http.Request) error {
	if _, err := web.Parameters(r); err != nil {
		return err
	}
	name, view := r.PathValue("table"), s.catalog.Snapshot()
	t, ok := view.Table(name)
	if !ok {
		return web.NoTable(name)
	}
	out := api.DroppedTable{Table: name, Connectors: []string{}}
	for _, p := range t.Partitions {
		out.Tablets += len(p.Tablets)
	}
	for _, k := range view.ConnectorsOf(name) {
		out.Connectors = append(out.Connectors, k.Name)
	}
	if err := s.mayDrop(r.Context(), name, out.Connectors); err != nil {
		return err
	}
	done, err := s.System.Propose(r.Context(), catalog.DropTable{Table: name})
	if err != nil {
		return system.AsConflict(err)
	}
	s.Logger.Info("table dropped", "table", name, "tablets", out.Tablets, "connectors", out.Connectors)
	ctx, cancel := context.WithTimeout(r.Context(), clearLimit)
	defer cancel()
	view, err = s.catalog.Await(ctx, done.Generation)
	for ; err == nil && ctx.Err() == nil && clearing(view, name); view = s.catalog.Snapshot() {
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

// mayDrop rejects dropping a table that a node would recreate or keep writing to.
func (s *Routes) mayDrop(ctx context.Context, table string, connectors []string) error {
	if slices.ContainsFunc(catalog.SystemTables(1), func(t catalog.TableSpec) bool { return t.Name == table }) {
		return web.Errorf(http.StatusBadRequest, "system_table", "table %s is a system table and cannot be dropped", table)
	}
	nodes := s.Cluster.Nodes(ctx)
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
			what = " and its connectors (" + strings.Join(connectors, ", ") + ")"
		}
		return web.Errorf(http.StatusConflict, "table_in_file", "table %s is still in the configuration file of %s: remove it%s from the "+
			"file, restart these nodes one at a time, and then drop it",
			table, strings.Join(have, ", "), what)
	}
	if len(silent) > 0 {
		return web.Errorf(http.StatusConflict, "node_down",
			"%s is down, and table %s may still be in its configuration file: start it with the current file, and then drop the table",
			strings.Join(silent, ", "), table)
	}
	return nil
}
