package erase

// What deletes, purges and expiry add to a node.

import (
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/internal/cluster/tabletwork"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/openapi"
	"nyala/connector/internal/job"
	"nyala/connector/internal/job/cold"
	"nyala/connector/internal/job/exporter"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/status"
)

const (
	workClearDropped  = "clear dropped"
	workPurge         = "purge"
	workRenewLog      = "renew log"
	workExpireLetters = "expire dead letters"
	workExpireRows    = "expire rows"
)

var workKinds = map[string]status.WorkKind{
	workClearDropped: {What: "deleting the dead letters of the dropped table", After: time.Minute, Expiry: 45 * time.Second,
		Remedy: "check nyala.dead_letters"},
	workPurge: {What: "purging", After: 30 * time.Minute, Expiry: 5 * time.Minute,
		Remedy: "the node keeps trying, and has purged rows until then"},
	workRenewLog: {What: "replacing the old files of the log on node", After: 24 * time.Hour, Expiry: 2 * time.Hour,
		Remedy: "they may have deleted rows: " + status.CheckDisk},
	workExpireLetters: {What: "expiring the rows of", After: 10 * time.Minute, Expiry: 5 * time.Minute,
		Remedy: "check the nodes' files and nyala.dead_letters"},
	workExpireRows: {What: "expiring the rows of table", After: 2 * time.Minute, Expiry: 10 * time.Minute,
		Remedy: "check the table's replicas"},
}

// New returns the Server of a node. A purge also clears the caches, which may have copies of rows.
func New(h *feature.Host, exports *exporter.Service, replayer *replay.Replayer, work *tabletwork.Service, coldRanges *cold.Service,
	caches Caches) *Server {
	return &Server{
		Host: h, Scheduler: exports.Scheduler, Replayer: replayer, TabletWork: work, ColdRanges: coldRanges, Caches: caches,
		WriteRows: h.Router.WriteRows,
	}
}

// Parts implements feature.Feature.
func (s *Server) Parts() feature.Parts {
	cleaner := &Cleaner{Set: s.Replicas, Failures: s.Failures, Caches: s.Caches}
	return feature.Parts{
		Routes:    s.routes(),
		Jobs:      func(view *catalog.Snapshot) []job.Spec { return append(s.jobs(view), cleaner.jobs(view)...) },
		Loops:     []feature.Loop{{From: feature.CaughtUp, Run: cleaner.awaitClean}},
		Status:    status.Source{Report: cleaner.report, NotReady: cleaner.notReady, Work: workKinds},
		CheckRead: cleaner.checkRead,
	}
}

func (s *Server) routes() []feature.Route {
	return []feature.Route{
		feature.UserRoute(access.Admin, "POST /api/v1/tables/{table}/delete",
			feature.AtMost(requestsMax, "deletes", s.ServeDelete), openapi.Operation{
				ID: "deleteRows", Summary: "Delete or purge the rows that match a filter", In: api.DeleteRequest{},
				Out: openapi.Content{openapi.NDJSON: []api.Deletion{}},
				Details: "The table may be nyala.dead_letters. There is one line per second, and the last has `done` or `error`. " +
					"Only `complete` means success.",
				Event: "delete rows of table {table}",
			}),
		feature.PeerRoute("POST "+ExportPath, s.ServeExport),
		feature.PeerRoute("POST "+CachesPath, s.Caches.ServeClear),
	}
}
