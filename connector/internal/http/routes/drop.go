package routes

// Drops tables.

import (
	"context"
	"net/http"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/web"
)

const clearLimit = 20 * time.Second // how long a drop request waits for the dead letters to be deleted

// deleteTable drops a table, and removes it from the definition.
func (s *Routes) deleteTable(w http.ResponseWriter, r *http.Request) error {
	name, view := r.PathValue("table"), s.Catalog.Snapshot()
	t, ok := view.Table(name)
	if !ok {
		return web.NoTable(name)
	}
	if t.IsSystem() {
		return web.Errorf(http.StatusBadRequest, "system_table", "table %s is a system table and cannot be dropped", name)
	}
	out := api.DroppedTable{Table: name, Connectors: []string{}}
	for _, p := range t.Partitions {
		out.Tablets += len(p.Tablets)
	}
	for _, k := range view.ConnectorsOf(name) {
		out.Connectors = append(out.Connectors, k.Name)
	}
	done, err := s.Changes.Drop(r, name)
	if err != nil {
		return err
	}
	s.Logger.Info("table dropped", "table", name, "tablets", out.Tablets, "connectors", out.Connectors)
	ctx, cancel := context.WithTimeout(r.Context(), clearLimit)
	defer cancel()
	view, err = s.Catalog.Await(ctx, done.Generation)
	for ; err == nil && ctx.Err() == nil && clearing(view, name); view = s.Catalog.Snapshot() {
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
