package replay

// POST /api/v1/dead-letters/replay.

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/job"
	"nyala/connector/web"
	"nyala/store/schema"
)

// ServeReplay replays dead letters and streams the progress. An error after the first line is
// reported in the last line.
func (s *Replayer) ServeReplay(w http.ResponseWriter, req *http.Request) error {
	q := req.URL.Query()
	request, err := parseReplay(q)
	if err != nil {
		return web.BadRequest("%v", err)
	}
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
	last := r.progress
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

// parseReplay parses the selection from a URL's query.
func parseReplay(q url.Values) (r Request, err error) {
	number := func(key string, bits int) (int64, bool) {
		text := q.Get(key)
		if text == "" || err != nil {
			return 0, false
		}
		v, e := strconv.ParseInt(text, 10, bits)
		if e != nil || v < 0 {
			err = fmt.Errorf("%s %q: want a number of 0 or more", key, text)
		}
		return v, err == nil
	}
	where := func(column, op string, v int64) {
		r.Where = append(r.Where, fmt.Sprintf("%s %s %d", column, op, v))
	}
	for _, column := range []string{"connector", "topic"} {
		if text := q.Get(column); text != "" {
			r.Where = append(r.Where, textIs(column, text))
		}
	}
	if q.Get("connector") != "" {
		r.ours = r.Where[:1:1]
	}
	if v, ok := number("partition", 32); ok {
		where("partition", "=", v)
	}
	if v, ok := number("from", 64); ok {
		where("offset", ">=", v)
	}
	if v, ok := number("to", 64); ok {
		where("offset", "<", v)
	}
	r.Limit, _ = number("limit", 64)
	if text := q.Get("dry_run"); text != "" && err == nil {
		if r.Dry, err = strconv.ParseBool(text); err != nil {
			err = fmt.Errorf("dry_run %q: want true or false", text)
		}
	}
	if q.Has("keep_deleted") && err == nil {
		if r.KeepDeleted, err = strconv.ParseBool(q.Get("keep_deleted")); err != nil {
			err = fmt.Errorf("keep_deleted %q: want true or false", q.Get("keep_deleted"))
		}
	}
	return r, err
}
