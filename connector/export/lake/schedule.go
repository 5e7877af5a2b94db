package lake

// Scheduler: when exports run, and what the status says of them.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/export/place"
	"nyala/connector/wait"
)

const (
	lookEvery  = time.Second
	retryFirst = 2 * time.Second // after a failure; the pause doubles
	retryMax   = 5 * time.Minute
	runningMax = 2 // exports at once on a node: each holds a row group and a part in memory
)

// SchedulerOptions are what a Scheduler is made from.
type SchedulerOptions struct {
	Exports []configs.Export
	Node    string
	Source  Source
	Places  place.Options
	Mine    func(configs.Export) bool // tells whether this node is to write an export now
	Now     func() time.Time
	Logger  *slog.Logger
}

// Scheduler runs an export whenever a multiple of its interval has passed since the last one.
type Scheduler struct {
	SchedulerOptions
	jobs    []*job
	running chan struct{}
}

type job struct {
	configs.Export
	turn chan struct{} // is held while the place is used
	mu   struct {
		sync.Mutex
		standing
	}
}

// standing is what a node knows of an export. It is reset while the export is another node's.
type standing struct {
	since   time.Time      // when it became this node's
	known   bool           // the place was read
	last    *api.ExportRun // nil: there is none
	running bool
	err     error // of the last attempt
	pause   time.Duration
	retry   time.Time // no attempt is made before
}

// update changes the standing under its lock, and returns it.
func (j *job) update(change func(*standing)) standing {
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.mu.standing)
	return j.mu.standing
}

// NewScheduler makes a Scheduler.
func NewScheduler(o SchedulerOptions) *Scheduler {
	s := &Scheduler{SchedulerOptions: o, running: make(chan struct{}, runningMax)}
	for _, e := range o.Exports {
		s.jobs = append(s.jobs, &job{Export: e, turn: make(chan struct{}, 1)})
	}
	return s
}

// Run returns when ctx is done.
func (s *Scheduler) Run(ctx context.Context) {
	var work sync.WaitGroup
	for _, j := range s.jobs {
		work.Go(func() {
			for ; ctx.Err() == nil; wait.Sleep(ctx, lookEvery) {
				s.look(ctx, j)
			}
		})
	}
	work.Wait()
}

// look takes the next step of a job. A failure is in the status and the log.
func (s *Scheduler) look(ctx context.Context, j *job) {
	switch now, mine := s.standingOf(j); {
	case !mine || now.running || time.Now().Before(now.retry):
	case !now.known:
		_ = s.step(ctx, j, s.resume)
	case now.last == nil || time.UnixMicro(now.last.Timestamp).Before(s.Now().Truncate(j.Every)):
		_ = s.step(ctx, j, s.export)
	}
}

func (s *Scheduler) standingOf(j *job) (_ standing, mine bool) {
	mine, now := s.Mine(j.Export), s.Now()
	return j.update(func(st *standing) {
		if !mine {
			*st = standing{}
		} else if st.since.IsZero() {
			st.since = now
		}
	}), mine
}

type step func(context.Context, *job, place.Place) (*api.ExportRun, error)

// step does something with a job's place, and notes how it ended.
func (s *Scheduler) step(ctx context.Context, j *job, do step) error {
	for _, turn := range []chan struct{}{j.turn, s.running} {
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	j.update(func(st *standing) { st.running = true })
	done, err := s.inPlace(ctx, j, do)
	now := j.update(func(st *standing) {
		st.running = false
		switch {
		case done != nil || err == nil:
			*st = standing{since: st.since, known: true, last: done, err: err}
		case ctx.Err() != nil: // the node stops, or the user who asked has gone
		case errors.Is(err, errOvertaken):
			st.known = false
		default:
			st.err, st.pause = err, min(max(retryFirst, 2*st.pause), retryMax, j.Every)
			st.retry = time.Now().Add(st.pause)
		}
	})
	if err != nil && ctx.Err() == nil {
		s.Logger.Warn("export failed", "table", j.Table, "to", j.Location(), "error", err, "pause", now.pause)
	}
	return err
}

func (s *Scheduler) inPlace(ctx context.Context, j *job, do step) (*api.ExportRun, error) {
	o := s.Places
	to, s3, err := j.OnThisMachine(o.Env)
	if err != nil {
		return nil, err
	}
	o.S3 = s3
	p, err := place.Open(to, o)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	return do(ctx, j, p)
}

// resume finds the last export. Its writer may have died before it wrote the hint.
func (s *Scheduler) resume(ctx context.Context, j *job, p place.Place) (*api.ExportRun, error) {
	ctx, cancel := context.WithTimeout(ctx, stallLimit)
	defer cancel()
	t, last, err := load(ctx, p)
	if err != nil || last.Number == 0 {
		return nil, err
	}
	now, err := s.Source.Snapshot(ctx, j.Table, 0)
	if err != nil || !isExportOf(&t, now.TableID) { // the first attempt says whose it is
		return nil, err
	}
	if _, err := writeHint(ctx, p); err != nil {
		return nil, err
	}
	if t.Snapshots[len(t.Snapshots)-1].ID != last.Timestamp { // the first of two snapshots: export again now
		return nil, nil
	}
	return describe(p, &last), nil
}

func (s *Scheduler) export(ctx context.Context, j *job, p place.Place) (*api.ExportRun, error) {
	began := time.Now()
	done, err := Export(ctx, Options{Source: s.Source, Table: j.Table, Place: p, FileBytes: j.FileBytes, Keep: j.Keep})
	if done == nil {
		return nil, err
	}
	if done.RepairedTablets > 0 {
		s.Logger.Warn("exported files were missing, damaged or unlike the table, and were written anew", "table", j.Table, "tablets", done.RepairedTablets)
	}
	s.Logger.Info("export done", "table", j.Table, "metadata", done.Metadata, "rows", done.Rows,
		"written_rows", done.WrittenRows, "written_bytes", done.WrittenBytes, "took", time.Since(began))
	return done, err
}

// ExportNow writes the export with that location, after one that is running.
func (s *Scheduler) ExportNow(ctx context.Context, location string) (api.Export, error) {
	for _, j := range s.jobs {
		if now, mine := s.standingOf(j); mine && j.Location() == location {
			err := s.step(ctx, j, func(ctx context.Context, j *job, p place.Place) (done *api.ExportRun, err error) {
				done, err = s.export(ctx, j, p)
				now = standing{since: now.since, known: true, last: done}
				return done, err
			})
			return s.status(j, now), err
		}
	}
	return api.Export{}, fmt.Errorf("node %s does not write it just now: ask again", s.Node)
}

// Status lists the exports that this node writes.
func (s *Scheduler) Status() (out []api.Export) {
	for _, j := range s.jobs {
		if now, mine := s.standingOf(j); mine {
			out = append(out, s.status(j, now))
		}
	}
	return out
}

func (s *Scheduler) status(j *job, now standing) api.Export {
	e := api.Export{Table: j.Table, To: j.Location(), EverySeconds: j.Every.Seconds(), Node: s.Node, State: api.ExportWaiting, Last: now.last}
	if now.last != nil {
		now.since = time.UnixMicro(now.last.Timestamp)
	}
	e.LagSeconds = max(0, s.Now().Sub(now.since).Seconds())
	if now.err != nil {
		e.State = api.ExportFailed
		e.Reason, _, _ = strings.Cut(now.err.Error(), "\n") // the log has what followed from it
	} else if now.running || !now.known {
		e.State = api.ExportRunning
	}
	return e
}
