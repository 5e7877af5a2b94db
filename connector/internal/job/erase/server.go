package erase

// The route of deletes, and the expiry of dead letters.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/export/lake"
	"nyala/connector/internal/access"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/cluster/tabletwork"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/job"
	"nyala/connector/internal/job/cold"
	"nyala/connector/internal/job/replay"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/store/schema"
)

// requestsMax is the number of deletes that a node executes at once. Their scans bypass admission.
const requestsMax = 2

const (
	requestBytesMax = 256 << 10 // conditions reach other nodes in URLs
	expireEvery     = time.Minute
	jobsAtOnce      = 4 // of expiry, and of clearing the system tables
)

// Server executes deletes on a node.
type Server struct {
	*feature.Host
	Scheduler  *lake.Scheduler
	Replayer   *replay.Replayer
	TabletWork *tabletwork.Service
	ColdRanges *cold.Service
	Caches     Caches
	// WriteRows is Router.WriteRows. Tests replace it to interrupt a delete.
	WriteRows func(ctx context.Context, tablet uint64, entry []byte) (ingest.Answer, error)

	searches sync.Map // by table id: the searches of its last expiry pass on this node
}

// ServeDelete takes an api.DeleteRequest, and responds with an api.Deletion every second.
func (s *Server) ServeDelete(w http.ResponseWriter, req *http.Request) error {
	q := &request{Table: req.PathValue("table"), Now: int64(s.Clocks.Times().Now)}
	body := web.JSONBody(w, req, requestBytesMax)
	body.DisallowUnknownFields()
	const want = `want a JSON body of at most 256 KiB, such as {"where": ["user_id = 42"], "dry_run": true}`
	if req.URL.RawQuery != "" {
		return web.BadRequest("got parameters in the URL, %s", want)
	} else if err := body.Decode(&q.DeleteRequest); err != nil {
		return web.BadRequest("%s: %v", want, err)
	}
	r, err := s.begin(req.Context(), q)
	if err != nil {
		return system.AsConflict(err)
	}
	if err := r.checkSpace(req.Context()); err != nil {
		return err
	}
	log := s.Logger.With("who", cmp.Or(access.Name(req.Context()), "anonymous"), "table", q.Table, "purge", q.Purge)
	if q.DryRun {
		log = slog.New(slog.DiscardHandler)
	}
	log.Info("delete begins")
	last := r.stream(req.Context(), w)
	log.Info("delete ended", "complete", last.Complete, "rows", last.Rows, "dead_letters", last.DeadLetters, "tablets", last.Tablets)
	return nil
}

// stream executes the request, and reports its progress. It stops if the client leaves.
func (r *run) stream(ctx context.Context, w http.ResponseWriter) api.Deletion {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w.Header().Set("Content-Type", "application/x-ndjson")
	send := func(d api.Deletion) api.Deletion {
		err := json.NewEncoder(w).Encode(d)
		if err == nil {
			err = http.NewResponseController(w).Flush()
		}
		if err != nil { // the client has disconnected
			cancel()
		}
		return d
	}
	ended := make(chan error)
	go func() { ended <- r.asJob(ctx) }()
	for {
		select {
		case <-time.After(time.Second):
			send(r.report())
		case err := <-ended:
			d := r.report()
			d.Step, d.Progress, d.Done = "", nil, err == nil
			if err != nil {
				d.Error = err.Error()
				web.NoteFailure(w)
			}
			d.Complete = d.Done && !d.DryRun && len(d.Remaining) == 0
			return send(d)
		}
	}
}

// asJob executes the request as a job, unless it changes nothing.
func (r *run) asJob(ctx context.Context) error {
	if r.DryRun {
		return r.execute(ctx)
	}
	spec := job.Spec{Kind: catalog.JobDelete, Subject: r.Table, Table: r.target().ID}
	if r.Purge {
		spec.Kind = catalog.JobPurge
	}
	return system.AsConflict(r.Runner.Do(ctx, spec, &r.progress, r.execute))
}

// jobs implements job.Source.
func (s *Server) jobs(view *catalog.Snapshot) []job.Spec {
	jobs, retain := append(s.clearJobs(view), s.expiryJobs(view)...), s.Definition.Now().Config.DeadLetters.Retain
	if retain <= 0 {
		return jobs
	}
	return append(jobs, job.Spec{
		Kind: catalog.JobExpire, Key: "dead-letters", Subject: schema.DeadLettersTable, Quiet: true, Work: workExpireLetters,
		AtOnce: jobsAtOnce,
		Delay:  expireEvery, Every: expireEvery, RetryMax: expireEvery,
		Step: func(ctx context.Context, _ *job.Attempt) error { return s.expireLetters(ctx, retain) },
	})
}

// expireLetters guards against a wrong clock with the retention clock, and with the insert time of the
// rows: their time column comes from one node's clock.
func (s *Server) expireLetters(ctx context.Context, retain time.Duration) error {
	if !s.Cluster.Nodes(ctx).AllHave(func(l api.Local) bool { return l.RetainLetters == retain }) {
		return fmt.Errorf("dead_letters.retain is not %s on all nodes", retain)
	}
	if s.System.Catalog.Snapshot().RetentionClock == 0 {
		return errors.New("the retention clock has not started yet")
	}
	at := s.Clocks.Times()
	before := time.UnixMicro(int64(min(at.Now, at.Retention))).Add(-retain)
	q := &request{Table: schema.DeadLettersTable}
	q.Where = []string{"time < '" + before.UTC().Format(time.RFC3339) + "'"}
	r, err := s.begin(ctx, q)
	if err != nil {
		return err
	}
	r.selected.letters.before = before.UnixMicro()
	err = r.deleteFrom(ctx, r.selected.letters)
	if n := r.report().DeadLetters; n > 0 {
		s.Logger.Info("dead letters expired", "dead_letters", n)
	}
	return err
}
