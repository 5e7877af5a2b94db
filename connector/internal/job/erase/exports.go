package erase

// Purges of scheduled exports, each on the node that writes it.

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"path"
	"slices"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/export/lake"
	"nyala/connector/internal/job/exporter"
	"nyala/connector/read"
	"nyala/connector/web"
	"nyala/internal/wait"
	"nyala/store/batch"
	"nyala/store/where"
)

// ExportPath is the route of ServeExport.
const ExportPath = "/internal/v1/purge-export"

const exportAttempts, exportPause = 3, 3 * time.Second // enough for a change of the catalog's leader

const formerFileBytes = 256 << 20 // the default of file_size

// exportRequest is the body of ExportPath.
type exportRequest struct {
	Request         *request
	Table, Location string   // of the export
	Tablets         []uint64 // that had selected rows
	Former          bool     `json:",omitempty"` // an archive that is not in the definition
}

// exportResponse is the response of ExportPath.
type exportResponse struct {
	OutOfReach []string `json:",omitempty"` // the files that may keep selected rows
}

// purgeExports purges the exports of the definition and the former archives, and names all other
// locations.
func (r *run) purgeExports(ctx context.Context) error {
	for _, e := range r.Definition.Now().Config.Exports {
		if r.selected.of(e.Table) == nil {
			continue
		}
		if err := r.purgeWithRetries(ctx, e.Location(), func() (exportResponse, error) { return r.purgeExport(ctx, e) }); err != nil {
			r.remains("the export to %s: repeat the command once it works again: %v", e.Location(), err)
		}
	}
	reach, others := r.formerExports()
	for _, e := range reach {
		if err := r.purgeWithRetries(ctx, e.Location, func() (exportResponse, error) { return r.purgeFormer(ctx, e) }); err != nil {
			r.remains("the former archive in %s cannot be purged (%v): repair it and repeat the command, or remove the rows with "+
				"another tool and run nyala table release-archive %s %[1]s", e.Location, err, r.Table)
		}
	}
	for _, location := range others {
		r.outOfReach("the earlier export to %s, if its files still exist", location)
	}
	return ctx.Err()
}

func (r *run) purgeWithRetries(ctx context.Context, location string, purge func() (exportResponse, error)) error {
	r.step("rewriting the export to %s", location)
	done, err := purge()
	for n := 1; err != nil && n < exportAttempts && wait.Sleep(ctx, exportPause); n++ {
		done, err = purge()
	}
	if err != nil {
		return err
	}

	r.update(func(d *api.Deletion) { d.Exports = append(d.Exports, location) })
	for _, what := range done.OutOfReach {
		r.outOfReach("%s", what)
	}
	return nil
}

// formerExports lists the copies of the selected tables that no export of the definition maintains.
// The archives can be purged. The others include those of a dropped table with the same name.
func (r *run) formerExports() (archives []catalog.Export, others []string) {
	view, defined := r.System.Catalog.Snapshot(), r.Definition.Now().Config.Exports
	for _, t := range view.Tables {
		if r.selected.of(t.Name) == nil {
			continue
		}
		own := view.ExportsOf(t)
		for _, e := range own {
			current := slices.ContainsFunc(defined, func(d configs.Export) bool { return d.Table == t.Name && d.Location() == e.Location })
			if e.Archive && !current {
				archives = append(archives, e)
			}
			if e.Replaced || !e.Archive && !current {
				others = append(others, e.Location)
			}
		}
		for _, e := range view.Exports {
			_, exists := view.TableByID(e.Table)
			inherited := slices.ContainsFunc(own, func(o catalog.Export) bool { return o.Location == e.Location && o.UUID == e.UUID })
			if name := path.Base(e.Location); !exists && !inherited && (name == t.Name || name == t.FormerName) {
				others = append(others, e.Location)
			}
		}
	}
	slices.Sort(others)
	return archives, slices.Compact(others)
}

func (r *run) exportRequest(table, location string) exportRequest {
	r.mu.Lock()
	defer r.mu.Unlock()
	return exportRequest{Request: r.request, Table: table, Location: location, Tablets: r.mu.holding}
}

func (r *run) purgeFormer(ctx context.Context, e catalog.Export) (done exportResponse, err error) {
	q := r.exportRequest(r.Table, e.Location)
	q.Former = true
	if e.Node == "" || e.Node == r.System.Self.Node {
		return r.purgeExportHere(ctx, q)
	}
	err = r.Peers.PostJSON(ctx, e.Node, ExportPath, q, &done)
	return done, err
}

func (r *run) purgeExport(ctx context.Context, e configs.Export) (done exportResponse, err error) {
	q := r.exportRequest(e.Table, e.Location())
	if r.Scheduler.Mine(e) {
		return r.purgeExportHere(ctx, q)
	}
	export := exporter.StatusOf(e, r.Cluster.Nodes(ctx))
	if export.Node == "" {
		return done, errors.New(export.Reason)
	}
	err = r.Peers.PostJSON(ctx, export.Node, ExportPath, q, &done)
	return done, err
}

// ServeExport purges an export for another node.
func (s *Server) ServeExport(w http.ResponseWriter, r *http.Request) error {
	var q exportRequest
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil || q.Request == nil {
		return web.BadRequest("want the request of a purge")
	}
	done, err := s.purgeExportHere(r.Context(), q)
	if err != nil {
		return web.Errorf(http.StatusServiceUnavailable, "export_failed", "%v", err)
	}
	return web.WriteJSON(w, done)
}

func (s *Server) purgeExportHere(ctx context.Context, q exportRequest) (done exportResponse, _ error) {
	r, err := s.begin(ctx, q.Request)
	if err != nil {
		return done, err
	}
	of := r.selected.of(q.Table)
	if of == nil {
		return done, web.NoTable(q.Table)
	}
	table, condition := of.plan.Schema, of.plan.Condition()
	filter, err := where.NewFilter(condition, table)
	if err != nil {
		return done, err
	}
	p := &lake.Purge{Tablets: q.Tablets, Select: func(b *batch.Batch, rows []uint64) {
		filter.Apply(b, rows)
		for i := 0; of.test != nil && i < b.Rows; i++ {
			if bit := uint64(1) << (i % 64); rows[i/64]&bit != 0 && !of.test(b, i) {
				rows[i/64] &^= bit
			}
		}
	}}
	if r.byValue(of) {
		current, searched := read.AllTablets(of.table), read.Candidates(of.table, of.plan)
		p.DropsDeleted = func(id uint64) bool {
			archived := !slices.Contains(current, catalog.TabletID(id))
			return archived || slices.Contains(searched, catalog.TabletID(id))
		}
	}
	for _, id := range condition.Columns() {
		p.Columns = append(p.Columns, table.Columns[table.PositionOf(id)])
	}
	if of.test != nil || p.Columns == nil {
		p.Columns = table.Columns
	}
	p.OutOfReach = func(what string) { done.OutOfReach = append(done.OutOfReach, what) }
	if !q.Former {
		err = s.Scheduler.Purge(ctx, q.Location, p)
		return done, err
	}
	config, e := s.Definition.Now().Config, configs.Export{Table: path.Base(q.Location), To: q.Location, FileBytes: formerFileBytes}
	known, _ := s.System.Catalog.Snapshot().ExportAt(of.table, q.Location)
	s3, allowed := config.DestinationOf(e)
	if !allowed {
		return done, errors.New("add it to node.destinations, and reload the nodes")
	}
	e.Node, e.S3, e.Catalog = known.Node, s3, config.CatalogOf(e)
	e.HDFS = config.HDFSAt(q.Location)
	err = s.Scheduler.PurgeFormer(ctx, q.Table, e, p)
	return done, err
}
