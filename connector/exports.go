package connector

// Exports by schedule: which node writes them, their routes, their status and their metric.

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"os"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/export/lake"
	exportplace "nyala/connector/export/place"
	"nyala/connector/internal/status"
	"nyala/connector/web"
)

func newScheduler(n *Node) *lake.Scheduler {
	return lake.NewScheduler(lake.SchedulerOptions{
		Exports: n.options.Config.Exports, Node: n.options.Node, Source: n.exports, Mine: n.writesExport,
		Places: exportplace.Options{FS: cmp.Or(n.options.ExportFS, n.options.FS), Env: os.LookupEnv}, Now: n.options.Now, Logger: n.log,
	})
}

// writesExport tells whether an export is this node's. Two nodes may think so for a while: package
// lake allows that.
func (n *Node) writesExport(e configs.Export) bool {
	if _, made := n.catalog.Snapshot().Table(e.Table); !made {
		return false
	}
	if e.Node != "" {
		return e.Node == n.options.Node
	}
	return n.system.Leads()
}

// postExports has the exports of the configuration written now. A request cannot name another place:
// it would write with the node's keys.
func (n *Node) postExports(w http.ResponseWriter, r *http.Request) error {
	values, err := web.Parameters(r, "table")
	if err != nil {
		return err
	}
	if r.ContentLength != 0 {
		return web.BadRequest("the request has a body, want none: it runs the exports of the configuration, all or those of ?table=NAME")
	}
	var done []api.Export
	var failed []error
	for _, e := range n.options.Config.Exports {
		if values.Has("table") && values.Get("table") != e.Table {
			continue
		}
		one, err := n.exportNow(r.Context(), e)
		if done = append(done, one); err != nil {
			failed = append(failed, fmt.Errorf("export of %s to %s: %w", e.Table, e.Location(), err))
		}
	}
	if len(failed) > 0 {
		return web.Errorf(http.StatusServiceUnavailable, "export_failed", "%v", errors.Join(failed...))
	}
	if len(done) == 0 {
		return web.Errorf(http.StatusNotFound, "export_not_found", "the configuration has no such export: nyala status lists those of its section exports")
	}
	return web.WriteJSON(w, done)
}

func (n *Node) exportNow(ctx context.Context, e configs.Export) (done api.Export, err error) {
	if n.writesExport(e) {
		return n.scheduler.ExportNow(ctx, e.Location())
	}
	s := status.Export(e, n.cluster.Nodes(ctx))
	if s.Node == "" {
		return done, errors.New(s.Reason)
	}
	err = n.peers.Post(ctx, s.Node, "/internal/v1/exports/"+hex.EncodeToString([]byte(s.To)), &done)
	return done, err
}

// postExportHere answers exportNow of other nodes.
func (n *Node) postExportHere(w http.ResponseWriter, r *http.Request) error {
	location, err := hex.DecodeString(r.PathValue("location"))
	if err != nil {
		return web.BadRequest("location: %v", err)
	}
	done, err := n.scheduler.ExportNow(r.Context(), string(location))
	if err != nil {
		return web.Errorf(http.StatusServiceUnavailable, "export_failed", "%v", err)
	}
	return web.WriteJSON(w, done)
}
