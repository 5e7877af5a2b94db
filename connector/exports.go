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
	"slices"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/control"
	"nyala/connector/export/lake"
	exportplace "nyala/connector/export/place"
	"nyala/connector/web"
)

var descExportLag = describe("export_lag_seconds", "Age of the last export, told by the node that writes it.", "table", "to")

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

// exportStatus returns what the node that writes an export says of it.
func exportStatus(e configs.Export, nodes control.Nodes) api.Export {
	for _, name := range nodes.Names {
		said := nodes.Said[name].Exports
		if i := slices.IndexFunc(said, func(s api.Export) bool { return s.To == e.Location() }); i >= 0 {
			return said[i]
		}
	}
	writer := "the node that leads the catalog"
	if e.Node != "" {
		writer = "node " + e.Node
	}
	return api.Export{Table: e.Table, To: e.Location(), EverySeconds: e.Every.Seconds(), State: api.ExportUnassigned,
		Reason: "no node writes it: the table must exist, and " + writer + " must run with this export in its file"}
}

// exportOverdueLimit is how long an export that fails may be overdue before the cluster is unhealthy.
const exportOverdueLimit = time.Minute

// exportOverdue returns how long ago an export became due. Exports run at multiples of their interval.
func exportOverdue(e api.Export, every time.Duration) time.Duration {
	lag := time.Duration(e.LagSeconds) * time.Second
	if e.Last == nil {
		return lag
	}
	last := time.UnixMicro(e.Last.Timestamp)
	return (lag - last.Truncate(every).Add(every).Sub(last)).Round(time.Second)
}

// mergeExports adds the exports to the status. A failure is only a note at first: a short outage of a
// bucket must not hold up a rolling restart.
func (s *clusterStatus) mergeExports() {
	for _, wanted := range s.config.Exports {
		e := exportStatus(wanted, s.nodes)
		s.Exports = append(s.Exports, e)
		if overdue := exportOverdue(e, wanted.Every); e.State == api.ExportFailed && overdue >= exportOverdueLimit {
			s.unhealthy("export of %s to %s has been failing for %s: %s; check the destination and its credentials", e.Table, e.To, overdue, e.Reason)
		}
		if e.Reason != "" {
			s.warn("export of %s to %s: %s", e.Table, e.To, e.Reason)
		} else if e.LagSeconds > 2*e.EverySeconds {
			s.warn("export of %s to %s is %s behind", e.Table, e.To, time.Duration(e.LagSeconds)*time.Second)
		}
	}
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
	s := exportStatus(e, n.nodes(ctx))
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
