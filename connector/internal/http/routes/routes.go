package routes

// The HTTP routes of a node.

import (
	"cmp"
	"io"
	"log/slog"
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/export"
	"nyala/connector/export/lake"
	"nyala/connector/internal/access"
	"nyala/connector/internal/access/tokens"
	"nyala/connector/internal/cluster/clocks"
	"nyala/connector/internal/cluster/definition"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/recovery"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/cluster/seek"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/http/connect"
	"nyala/connector/internal/http/console"
	"nyala/connector/internal/job"
	"nyala/connector/internal/job/backup"
	"nyala/connector/internal/job/erase"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/job/restore"
	"nyala/connector/internal/schematag"
	"nyala/connector/internal/status"
	"nyala/connector/internal/status/history"
	"nyala/connector/live"
	"nyala/connector/read"
	"nyala/connector/verify"
	"nyala/connector/web"
	"nyala/connector/write"
	"nyala/store"
)

// Options are the parts of a node that the routes expose.
type Options struct {
	Config       *configs.Config
	Check        func(*http.Request) error // may reject any request before its route
	Joined       <-chan struct{}           // closed when the node has joined its cluster
	Guard        *access.Guard
	Tokens       *tokens.Server
	WritesExport func(configs.Export) bool // reports whether this node writes an export
	System       *system.Group
	Replicas     *replicas.Set
	Peers        *peer.Client
	Clocks       *clocks.Keeper
	Local        *status.Local
	Cluster      *status.Shared
	Metrics      http.Handler
	Registry     prometheus.Registerer // of Metrics
	Reader       *read.Reader
	Writer       *write.Server
	Connect      *connect.Server
	Engines      *live.Server
	Snapshots    *export.Server
	Scheduler    *lake.Scheduler
	Backups      *backup.Service
	Restorer     *restore.Service
	Verifier     *verify.Server
	Replayer     *replay.Replayer
	Eraser       *erase.Server
	Cleaner      *erase.Cleaner
	Seeker       *seek.Server
	Recoverer    *recovery.Recoverer
	Definition   *definition.Server
	Jobs         *job.Server
	History      *history.Recorder
	Logger       *slog.Logger
}

// Routes dispatches the requests of a node.
type Routes struct {
	Options
	self         catalog.Member
	catalog      *catalog.Catalog
	users, peers http.ServeMux
	objects      http.Handler
}

// port is a set of the addresses at which a route is served.
type port int

const (
	users port = 1 << iota // the http address
	peers                  // the peer port
	// fallback is the http address, unless access is enforced. A node without an access section uses it for a
	// minute after the peer port has failed, which happens in every restart (peer.Client).
	fallback
)

// entry is a row of the route table.
type entry struct {
	at      port
	need    access.Need
	pattern string // as in http.ServeMux
	serve   route
}

// objects stands for the files of live tables, whose paths fit no pattern of http.ServeMux.
const objects = "/nyala-*"

const recoverRoute = "POST /api/v1/recovery"

// New registers all routes. At the http address, each is wrapped in the check of its right.
func New(o Options) *Routes {
	s := &Routes{Options: o, self: o.System.Self, catalog: o.System.Catalog}
	metrics := newRequestMetrics(o.Registry)
	metrics.charted = map[string]*history.Requests{
		"POST /api/v1/tables/{table}/get": &o.History.Gets, "POST /api/v1/tables/{table}/rows": &o.History.Puts,
	}
	for _, e := range s.table() {
		e.serve = e.withParameters()
		if e.changes() {
			e.serve = s.afterRaise(e.serve)
		}
		if e.need == access.Monitor {
			e.serve = polled(e.serve)
		}
		if e.need == access.Admin {
			e.serve = s.History.Recording(e.pattern, e.serve)
		}
		checked := func(w http.ResponseWriter, r *http.Request) error {
			if e.at&users != 0 && e.need > access.Public {
				if err := s.catchUpWithTable(r); err != nil {
					return err
				}
			}
			if e.need == access.Read || e.need == access.Keys {
				if err := s.Cleaner.CheckRead(r.PathValue("table")); err != nil {
					return err
				}
			}
			return e.serve(w, r)
		}
		if e.needsQuorum() {
			checked = s.withQuorum(e.changes(), checked)
		}
		serve := withErrors(s.Logger, func(w http.ResponseWriter, r *http.Request) error {
			if err := s.Check(r); err != nil && e.need > access.Public { // its errors are not for strangers
				return err
			}
			if e.need == access.Write {
				if err := s.awaitJoin(r); err != nil {
					return err
				}
			}
			return checked(w, r)
		})
		if e.at&peers != 0 {
			s.peers.Handle(e.pattern, serve)
		}
		protected := metrics.measure(e.pattern, s.Guard.Protect(e.pattern, e.need, serve, s.fail))
		switch {
		case e.pattern == objects:
			s.objects = protected
		case e.at&users != 0, e.at&fallback != 0 && !s.Guard.Enforces():
			s.users.Handle(e.pattern, protected)
		}
	}
	return s
}

// tableOf returns the table that a request names, or "".
func tableOf(r *http.Request) string {
	if name := r.PathValue("table"); name != "" {
		return name
	}
	return r.URL.Query().Get("table")
}

// catchUpWithTable updates the catalog if it lacks the table that a request names. A node that has not
// joined does not know whether the table exists.
func (s *Routes) catchUpWithTable(r *http.Request) error {
	name := tableOf(r)
	if _, ok := s.catalog.Snapshot().Table(name); ok || name == "" {
		return nil
	}
	s.Reader.CatchUp(r.Context())
	if own, ok := s.catalog.Snapshot().Node(s.self.Node); !ok || own.Member() != s.self {
		return web.Errorf(http.StatusServiceUnavailable, "not_ready", "node %s has not joined its cluster yet", s.self.Node)
	}
	return nil
}

// Users returns the routes of the http address, without the checks of a Server.
func (s *Routes) Users() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if live.IsObject(r) {
			s.objects.ServeHTTP(w, r)
		} else {
			s.users.ServeHTTP(w, r)
		}
	})
}

// Patterns lists the routes of both ports.
func (s *Routes) Patterns() (all []string) {
	for _, e := range s.table() {
		all = append(all, e.pattern)
	}
	return all
}

// table lists every route of the node.
func (s *Routes) table() []entry {
	return slices.Concat(s.userTable(), s.peerTable(), s.connectTable())
}

func (s *Routes) userTable() []entry {
	return []entry{
		{users, access.Probe, "GET /health", s.getHealth},
		{users, access.User, "GET /{$}", polled(s.getPage)},
		{users, access.Public, "GET /console/{file...}", console.ServeFile},
		{users, access.Probe, "GET /ready", s.getReady},
		{users, access.Public, "GET /openapi.json", s.serveDocument()},
		{users, access.Public, "GET /login", s.getLogin},
		{users, access.Public, "POST /login", s.postLogin},
		{users, access.Public, "POST /logout", postLogout},
		{users, access.Monitor, "GET /metrics", plain(s.Metrics)},
		{users, access.Admin, "GET /debug/pprof/{$}", listProfiles},
		{users, access.Admin, "GET /debug/pprof/{name}", atMost(profilesMax, "profiles", getProfile)},
		{users, access.Admin, "GET /debug/config", s.getConfig},
		{users, access.Monitor, "GET /api/v1/status", s.getStatus},
		{users, access.Monitor, "GET /api/v1/nodes", s.getNodes},
		{users, access.User, "GET /api/v1/session", polled(s.getSession)},
		{users, access.Monitor, "GET /api/v1/overview", s.getOverview},
		{users, access.Monitor, "GET /api/v1/history", atMost(historiesMax, "requests for the history", s.History.ServeHistory)},
		{users, access.Monitor, "GET /api/v1/events", atMost(historiesMax, "requests for events", s.History.ServeEvents)},
		{users, access.Admin, "POST /api/v1/nodes/{node}/add", s.addNode},
		{users, access.Admin, "POST /api/v1/nodes/{node}/drain", s.drainNode},
		{users, access.Admin, "POST /api/v1/nodes/{node}/undrain", s.undrainNode},
		{users, access.Admin, "POST /api/v1/nodes/{node}/replace", s.replaceNode},
		{users, access.Admin, "DELETE /api/v1/nodes/{node}", s.removeNode},
		{users, access.Monitor, "GET /api/v1/offsets", s.getOffsets},
		{users, access.User, "GET /api/v1/tables", polled(s.getTables)},
		{users, access.ReadOrWrite, "GET /api/v1/tables/{table}", s.getTable},
		{users, access.Admin, "DELETE /api/v1/tables/{table}", s.deleteTable},
		{users, access.Read, "GET /api/v1/tables/{table}/rows", s.Clocks.WithTimestamps(s.Reader.ServeRows)},
		{users, access.Read, "POST /api/v1/tables/{table}/get", s.Clocks.WithTimestamps(s.Reader.ServeGet)},
		{users, access.Read, "POST /api/v1/tables/{table}/scan", s.Reader.ServeScan},
		{users, access.ReadOrWrite, "GET /api/v1/tables/{table}/schema", polled(s.getSchema)},
		{users, access.Read, "GET /api/v1/tables/{table}/snapshot", s.admitted(s.Clocks.WithTimestamps(s.Snapshots.ServeSnapshot))},
		{users, access.Admin, "GET /api/v1/tables/{table}/verify", s.Verifier.ServeVerification},
		{users, access.Admin, "GET /api/v1/trace", atMost(tracesMax, "traces", s.Verifier.ServeTrace)},
		{users, access.Write, "POST /api/v1/tables/{table}/rows", s.Writer.ServeRows},
		{users, access.Write, "GET /api/v1/tables/{table}/sources/{source...}", s.Writer.ServeSource},
		{users, access.Write, "DELETE /api/v1/tables/{table}/sources/{source...}", s.Writer.ServeForget},
		{users, access.Admin, "POST /api/v1/tables/{table}/delete", atMost(erase.RequestsMax, "deletes", s.Eraser.ServeDelete)},
		{users, access.Monitor, "GET /api/v1/tablets", s.getTablets},
		{users, access.Monitor, "GET /api/v1/tablets/{tablet}", s.getTablet},
		{users, access.Admin, "POST /api/v1/tablets/{tablet}/flush", s.postWork(Flush, s.RunOnLeader)},
		{users, access.Admin, "POST /api/v1/tablets/{tablet}/compact", s.postWork(Compact, s.RunOnLeader)},
		{users, access.Admin, "POST /api/v1/dead-letters/replay", atMost(ReplaysMax, "replays", s.Replayer.ServeReplay)},
		{users, access.Admin, "POST /api/v1/exports", s.postExports},
		{users, access.Admin, "POST /api/v1/tables/{table}/release-archive", s.postReleaseArchive},
		{users, access.Monitor, "GET /api/v1/connectors", s.getConnectors},
		{users, access.Admin, "POST /api/v1/connectors/{connector}/restart", s.Definition.ServeRestart},
		{users, access.Admin, "DELETE /api/v1/connectors/{connector}", atMost(appliesMax, "removals", s.Definition.ServeRemove)},
		{users, access.Admin, "GET /api/v1/definition", s.Definition.ServeDefinition},
		{users, access.Admin, "POST /api/v1/definition", atMost(appliesMax, "changes of the definition", s.Definition.ServeApply)},
		{users, access.Admin, "GET /api/v1/definition/revisions", s.Definition.ServeRevisions},
		{users, access.Progress, "GET /api/v1/definition/progress", s.Definition.ServeProgress},
		{users, access.Admin, "DELETE /api/v1/tables/{table}/rebuild", s.Definition.ServeCancelRebuild},
		{users, access.Admin, "GET /api/v1/connectors/{connector}/offsets", s.Seeker.ServeCheckpoints},
		{users, access.Admin, "POST /api/v1/connectors/{connector}/pause", s.Seeker.ServeDesired(catalog.Paused)},
		{users, access.Admin, "POST /api/v1/connectors/{connector}/resume", s.Seeker.ServeDesired(catalog.Running)},
		{users, access.Admin, "POST /api/v1/connectors/{connector}/seek", s.Seeker.ServeSeek},
		{users, access.Admin, "POST /api/v1/connectors/{connector}/acknowledge", s.Seeker.ServeAcknowledge},
		{users, access.User, "GET /api/v1/clock", s.Clocks.ServeClock},
		{users, access.Admin, "POST /api/v1/clock/confirm", s.Clocks.ServeConfirm},
		{users, access.Admin, "GET /api/v1/recovery", s.Recoverer.ServePlan},
		{users, access.Admin, recoverRoute, s.Recoverer.ServeRecover},
		{users, access.Monitor, "GET /api/v1/jobs", s.Jobs.ServeList},
		{users, access.Admin, "POST /api/v1/jobs/cancel", s.Jobs.ServeCancel},
		{users, access.Admin, "POST /api/v1/backups", s.Backups.ServeCreate},
		{users, access.Admin, "POST /api/v1/restore", atMost(appliesMax, "restores", s.Restorer.ServeBegin)},
		{users, access.Progress, "GET /api/v1/restore", s.Restorer.ServeProgress},
		{users, access.Admin, "DELETE /api/v1/restore", s.Restorer.ServeCancel},
		{users, access.Admin, "DELETE /api/v1/tokens/{name}", s.Tokens.ServeRevoke},
		{users, access.Admin, "POST /api/v1/tokens/{name}/rotate", s.Tokens.ServeRotate},
		{users, access.User, live.CatalogPath + "/", plain(s.Engines.Admitted(s.Engines.Catalog()))},
		{users, access.Keys, objects, plain(s.Engines.Admitted(http.HandlerFunc(s.Engines.ServeObject)))},
	}
}

func (s *Routes) peerTable() []entry {
	return []entry{
		{peers, access.Node, "GET " + history.SamplesPath + "{since}", s.History.ServeOwnSamples},
		{peers, access.Node, "GET " + history.EventsPath, s.History.ServeOwnEvents},
		{peers, access.Node, "POST /internal/v1/exports/{location}", s.postExportHere},
		{peers, access.Node, "POST /internal/v1/tablets/{tablet}/flush", s.postWork(Flush, s.workOn)},
		{peers, access.Node, "POST /internal/v1/tablets/{tablet}/compact", s.postWork(Compact, s.workOn)},
		{peers, access.Node, "POST " + erase.ExportPath, s.Eraser.ServeExport},
		{peers, access.Node, "POST " + erase.CachesPath, s.Eraser.Caches.ServeClear},
		{peers, access.Node, "GET /internal/v1/tablets/{tablet}/rows", s.Reader.ServeTabletRows},
		{fallback, access.Node, "GET /internal/v1/tablets/{tablet}/rows", s.Reader.ServeTabletRowsAdmitted},
		{peers, access.Node, "POST " + backup.PinsPath + "{run}/{tablet}/{generation}", s.Backups.ServePin},
		{peers, access.Node, "POST " + backup.PinsPath + "{run}/{tablet}/release", s.Backups.ServeRelease},
		{peers, access.Node, "GET " + backup.PinsPath + "{run}/{tablet}/{hash}", s.Backups.ServePinned},
		{peers, access.Node, "GET " + restore.ObjectsPath + "{hash}/{offset}", s.Restorer.ServeObject},
		{peers, access.Node, "POST " + tokens.AwaitPath + "{generation}", s.Tokens.ServeAwait},
		{peers, access.Node, "GET " + live.PiecePath, s.Engines.ServePiece},
		{fallback, access.Node, "GET " + live.PiecePath, s.admitted(s.Engines.ServePiece)},
		{peers | fallback, access.Node, "GET /internal/v1/local", s.getLocal},
		{peers | fallback, access.Node, "GET /internal/v1/tablets/{tablet}/ledger", s.Reader.ServeTabletLedger},
		{peers | fallback, access.Node, "GET " + live.ListingPath, s.Engines.ServeListing},
		{peers | fallback, access.Node, "GET " + live.KeepPath, s.Engines.ServeKeep},

		{users | peers, access.Public, "/", noRoute},
	}
}

// plain adapts a handler that reports its own errors.
func plain(h http.Handler) route {
	return func(w http.ResponseWriter, r *http.Request) error {
		h.ServeHTTP(w, r)
		return nil
	}
}

func noRoute(_ http.ResponseWriter, r *http.Request) error {
	return web.Errorf(http.StatusNotFound, "not_found", "no route for %s %s", r.Method, r.URL.Path)
}

func (s *Routes) getHealth(w http.ResponseWriter, r *http.Request) error {
	if meant := r.Header.Get(peer.MemberHeader); meant != "" && meant != s.System.Self.String() {
		return web.Errorf(http.StatusNotFound, "node_not_found", "another node or data directory has this address")
	}
	return writeAlive(w)
}

func writeAlive(w http.ResponseWriter) error {
	io.WriteString(w, peer.AliveBody)
	return nil
}

func (s *Routes) getReady(w http.ResponseWriter, r *http.Request) error {
	if reason := s.Local.NotReady(); reason != "" {
		if !access.Allows(r.Context(), "monitor") {
			reason = "the node is not ready"
		}
		return web.Errorf(http.StatusServiceUnavailable, "not_ready", "%s", reason)
	}
	io.WriteString(w, "ready\n")
	return nil
}

func (s *Routes) getStatus(w http.ResponseWriter, r *http.Request) error {
	return web.WriteJSON(w, s.Cluster.Status(r.Context()))
}

func (s *Routes) getLocal(w http.ResponseWriter, r *http.Request) error {
	if r.URL.Query().Has("brief") {
		return web.WriteJSON(w, s.Local.Report((*store.Tablet).Brief))
	}
	return web.WriteJSON(w, s.Local.Report((*store.Tablet).Status))
}

func (s *Routes) getOffsets(w http.ResponseWriter, r *http.Request) error {
	return web.WriteJSON(w, s.Cluster.Offsets(r.Context()))
}

func (s *Routes) getConnectors(w http.ResponseWriter, r *http.Request) error {
	return web.WriteJSON(w, append([]api.Connector{}, s.Cluster.Status(r.Context()).Connectors...))
}

func (s *Routes) getTables(w http.ResponseWriter, r *http.Request) error {
	return web.WriteJSON(w, slices.DeleteFunc(slices.Clone(s.Cluster.Status(r.Context()).Tables), func(t api.Table) bool {
		return !access.Allows(r.Context(), "read:"+t.Name) && !access.Allows(r.Context(), "write:"+t.Name)
	}))
}

func (s *Routes) getTable(w http.ResponseWriter, r *http.Request) error {
	view := s.catalog.Snapshot()
	t, ok := view.Table(r.PathValue("table"))
	if !ok {
		return web.NoTable(r.PathValue("table"))
	}
	d := status.TableDetail(t)
	d.DeletesExpired = d.VersionColumn != "" && t.OlderThanHistory(s.Writer.Now().UnixMicro())
	u := view.Unrecoverable(t, view.Cluster, catalog.Micros(s.Writer.Now().UnixMicro()))
	d.DeletesForgotten, d.InputWarnings = int64(u.ForgottenUntil()), u.InputWarnings(0)
	d.DirectWrites = cmp.Or(string(u.DirectWrites), "unknown")
	return web.WriteJSON(w, d)
}

// getSchema reads the current catalog, because a client rejects values by the result.
func (s *Routes) getSchema(w http.ResponseWriter, r *http.Request) error {
	view, err := s.System.Current(r.Context())
	if err != nil {
		return err
	}
	t, ok := view.Table(r.PathValue("table"))
	if !ok || catalog.IsHidden(t.Name) {
		return web.NoTable(r.PathValue("table"))
	}
	out := export.Schema(t.Schema)
	return web.WriteCompactJSON(w, api.TableSchema{Tag: schematag.Of(t.Schema), Columns: out.Columns, PrimaryKey: out.PrimaryKey})
}

func (s *Routes) getTablet(w http.ResponseWriter, r *http.Request) error {
	tablets := s.Cluster.Status(r.Context()).Tablets
	i := slices.IndexFunc(tablets, func(t api.Tablet) bool { return t.ID == r.PathValue("tablet") })
	if i < 0 {
		return noTablet(r.PathValue("tablet"))
	}
	return web.WriteJSON(w, tablets[i])
}
