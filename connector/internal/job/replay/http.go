package replay

// POST /api/v1/dead-letters/replay.

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/http/params"
	"nyala/connector/internal/job"
	"nyala/connector/web"
	"nyala/store/schema"
)

// ServeReplay replays dead letters and streams the progress. An error after the first line is
// reported in the last line.
func (s *Replayer) ServeReplay(w http.ResponseWriter, req *http.Request) error {
	request := requestOf(params.Of(req.URL.Query()))
	out := json.NewEncoder(w)
	r, err := s.Begin(request, func(p api.Replay) error {
		if err := out.Encode(p); err != nil {
			return fmt.Errorf("connector: the replay's client has disconnected: %w", err)
		}
		return http.NewResponseController(w).Flush()
	})
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	last := r.RunAll(req.Context())
	if !last.Done {
		web.NoteFailure(w)
	}
	if err := out.Encode(last); err != nil {
		s.Logger.Warn("replay ended after its client disconnected", "run", last.Run, "replayed", last.Replayed)
	}
	return nil
}

// RunAll executes the replay, and returns the final report.
func (r *Replay) RunAll(ctx context.Context) api.Replay {
	log := r.Logger.With("run", r.progress.Run)
	log.Info("replay begins", "where", strings.Join(r.request.Where, " and "), "dry", r.request.Dry)
	err := r.asJob(ctx)
	r.warnOfFolders()

	last := r.progress
	last.Remedies = r.left.remedies(r.System.Catalog.Snapshot())
	last.Sample = r.sample
	last.Done = err == nil
	if !last.Done {
		last.Error = err.Error()
		log.Warn("replay ended with an error; the next one finishes it", "letters", last.Letters, "replayed", last.Replayed, "error", err)
		return last
	}
	log.Info("replay done", "letters", last.Letters, "replayed", last.Replayed, "finished", last.Finished)
	return last
}

// asJob executes the replay as a job, unless it changes nothing.
func (r *Replay) asJob(ctx context.Context) error {
	if r.request.Dry {
		return r.all(ctx)
	}
	return system.AsConflict(r.Runner.Do(ctx, job.Spec{Kind: catalog.JobReplay, Subject: schema.DeadLettersTable}, &r.shown, r.all))
}

// textIs returns the condition that a column equals text.
func textIs(column, text string) string {
	return column + " = '" + strings.ReplaceAll(text, "'", "''") + "'"
}

// requestOf returns the selection in a URL's query.
func requestOf(q *params.Query) Request {
	r := Request{Limit: q.Count("limit"), Dry: q.Bool("dry_run"), KeepDeleted: q.Bool("keep_deleted"), Overwrite: q.Bool("overwrite")}
	for _, column := range []string{"connector", "topic"} {
		if q.Has(column) {
			r.Where = append(r.Where, textIs(column, q.Get(column)))
		}
	}
	if q.Has("connector") {
		r.ours = r.Where[:1:1]
	}
	where := func(name, test string) {
		if q.Has(name) {
			r.Where = append(r.Where, fmt.Sprintf("%s %d", test, q.Count(name)))
		}
	}
	where("partition", "partition =")
	if q.Count("from") > 0 {
		r.earlier = append(slices.Clone(r.Where), fmt.Sprint("offset < ", q.Count("from")))
	}
	where("from", "offset >=")
	where("to", "offset <")
	return r
}
