package routes

// The console's page, and the summaries of the status that it polls.

import (
	"net/http"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/access"
	"nyala/connector/internal/http/console"
	"nyala/connector/web"
)

// getPage rejects a client to which the console would show nothing.
func (s *Routes) getPage(w http.ResponseWriter, r *http.Request) error {
	if who := s.session(r); !who.Monitor && len(who.Readable) > 0 {
		return console.WriteReaderPage(w, who)
	}
	if err := access.CheckRight(r.Context(), "monitor"); err != nil {
		s.fail(w, r, err)
		return nil
	}
	return console.WritePage(w, s.overview(r), s.Manual)
}

func (s *Routes) getManualPage(w http.ResponseWriter, r *http.Request) error {
	return console.ServeManualPage(w, r, s.Manual)
}

func (s *Routes) getManualSection(w http.ResponseWriter, r *http.Request) error {
	return console.ServeManualSection(w, r, s.Manual)
}

func (s *Routes) getSession(w http.ResponseWriter, r *http.Request) error {
	return web.WriteJSON(w, s.session(r))
}

func (s *Routes) session(r *http.Request) api.Session {
	ctx := r.Context()
	out := api.Session{Time: s.History.Now().UTC().Truncate(time.Millisecond), Secured: s.Guard != nil, User: access.Name(ctx),
		Monitor: access.Allows(ctx, "monitor"), Readable: []string{}}
	for _, t := range s.Catalog.Snapshot().Tables {
		if access.Allows(ctx, "read:"+t.Name) {
			out.Readable = append(out.Readable, t.Name)
		}
	}
	return out
}

func (s *Routes) getOverview(w http.ResponseWriter, r *http.Request) error {
	return web.WriteJSON(w, s.overview(r))
}

// overview omits the tablets, which make up megabytes of a large cluster's status.
func (s *Routes) overview(r *http.Request) api.Overview {
	out := api.Overview{Status: s.SharedCluster.Brief(r.Context()), Node: s.System.Self.Node, Admin: access.Allows(r.Context(), "admin")}
	who := s.session(r) // after the status, so that it has the same tables or newer ones
	out.Time, out.Secured, out.User, out.Readable = who.Time, who.Secured, who.User, who.Readable
	for _, t := range out.Tablets {
		if t.Leader == "" && !t.Asleep {
			out.Leaderless++
		}
	}
	out.Tablets = []api.Tablet{}
	return out
}

func (s *Routes) getTablets(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	view, name := s.Catalog.Snapshot(), q.Get("table")
	if _, ok := view.Table(name); !ok && q.Has("table") {
		return web.NoTable(name)
	}
	out := []api.TabletSummary{}
	for _, t := range s.SharedCluster.Brief(r.Context()).Tablets {
		if table, ok := view.Table(t.Table); ok && (name == "" || name == t.Table) {
			out = append(out, api.TabletSummary{ID: t.ID, Table: t.Table, Range: t.Range, Bucket: t.Bucket,
				State: tabletState(t, table.Replicas), Leader: t.Leader, Rows: t.Rows, Bytes: t.Bytes,
				ColdBytes: t.ColdBytes, PendingBytes: t.PendingBytes})
		}
	}
	return web.WriteCompactJSON(w, out)
}

func tabletState(t api.Tablet, replicas int) string {
	votes, moves := 0, false
	for _, r := range t.Replicas {
		if r.Votes() {
			votes++
		}
		moves = moves || r.State == api.ReplicaJoining || r.State == api.ReplicaLeaving
	}
	switch {
	case t.Leader == "" && !t.Asleep:
		return api.TabletLeaderless
	case votes < replicas:
		return api.TabletUnderReplicated
	case moves:
		return api.TabletMoving
	case t.Asleep:
		return api.TabletAsleep
	}
	return api.TabletRunning
}
