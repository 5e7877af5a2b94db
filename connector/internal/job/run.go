package job

// One run: its record in the catalog, its stall timer and its deadline.

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/readers"
	"nyala/internal/wait"
)

// conflictWait is how long a request waits for a conflicting job, which may be brief housekeeping.
const conflictWait = 3 * time.Second

// ErrCancelled is the error of a run that a user has cancelled.
var ErrCancelled = errors.New("the job was cancelled with nyala job cancel")

var (
	errFenced  = errors.New("the job was stopped, because its node counted as down or was replaced")
	errEnded   = errors.New("the job has ended")
	errStalled = errors.New("no progress")
)

// run is an attempt or a request on this node.
type run struct {
	catalog.Job
	began    time.Time
	progress *Progress
	cancel   context.CancelCauseFunc
	recorded uint64 // a generation of the catalog that has it; 0 until then. Runner.mu guards it.
}

// Do runs a user's request as a job. Of s, it uses Kind, Subject and Table. A conflict is a
// *catalog.RefusedError. The request is not retried, because only its client knows all of it.
func (r *Runner) Do(ctx context.Context, s Spec, p *Progress, work func(context.Context) error) error {
	s.Key = r.requestKey()
	for began := time.Now(); ; {
		started := false
		err := r.execute(ctx, s, p, func(ctx context.Context, _ *catalog.Snapshot) error {
			started = true
			return work(ctx)
		})
		if _, rejected := errors.AsType[*catalog.RefusedError](err); started || !rejected {
			return err
		}
		if time.Since(began) > conflictWait || !wait.Sleep(ctx, retryFirst) {
			return err
		}
	}
}

func (r *Runner) requestKey() string {
	return r.System.Self.Node + "-" + strconv.FormatInt(int64(r.nextAt()), 36)
}

// nextAt returns a timestamp that this process has not used.
func (r *Runner) nextAt() catalog.Micros {
	now := catalog.Micros(r.System.Now().UnixMicro())
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.last = max(r.mu.last+1, now)
	return r.mu.last
}

// execute records a run, and calls work with a fenced context and a view that has the record.
func (r *Runner) execute(ctx context.Context, s Spec, p *Progress, work func(context.Context, *catalog.Snapshot) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	u := &run{began: time.Now(), progress: p, cancel: cancel}
	u.Job = catalog.Job{Kind: s.Kind, Subject: s.Subject, Table: s.Table}
	u.JobRun = catalog.JobRun{ID: s.ID(), Node: r.System.Self, At: r.nextAt()}
	r.mu.Lock()
	r.mu.runs[u.JobRun] = u
	r.mu.Unlock()
	defer r.end(u)
	view, err := r.begin(ctx, u)
	if err != nil {
		return err
	}
	if view.Runs(u.JobRun) {
		ctx = system.WithFence(ctx, func(c catalog.Command) catalog.Command {
			if r.Reached != nil {
				r.Reached(fmt.Sprint("job.", s.Kind, ".", catalog.OfRun(u.JobRun, c).Command.Kind()))
			}
			return catalog.OfRun(u.JobRun, c)
		})
	}
	err = work(readers.OfJob(ctx, u.ID), view)
	if err != nil {
		r.followRun(r.System.Catalog.Snapshot(), u) // the fence may have been quicker than the loop
	}
	if cause := context.Cause(ctx); err != nil && (cause == ErrCancelled || cause == errFenced) ||
		errors.Is(err, context.Canceled) && cause != nil {
		return cause
	}
	return err
}

func (r *Runner) begin(ctx context.Context, u *run) (*catalog.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, 4*r.System.Timeout())
	defer cancel()
	if _, err := r.System.Latest(ctx); err != nil { // it retries during an election
		return nil, err
	}
	view, err := r.System.Commit(ctx, catalog.BeginJob{Job: u.Job})
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	u.recorded = view.Generation
	r.mu.Unlock()
	r.followRun(view, u)
	return view, context.Cause(ctx)
}

// end removes the record of a run. If that fails, followRuns finds it again.
func (r *Runner) end(u *run) {
	if j, ok := r.System.Catalog.Snapshot().Job(u.ID); ok && j.JobRun == u.JobRun {
		ctx, cancel := context.WithTimeout(r.Context, r.System.Timeout())
		defer cancel()
		_, _ = r.System.Commit(ctx, catalog.EndJob{Run: u.JobRun})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.mu.runs, u.JobRun)
}

// followRuns stops the runs that the catalog has fenced. It returns this node's records that have no
// run, as after a restart; the caller must end them.
func (r *Runner) followRuns(view *catalog.Snapshot) (stale []*run) {
	var live []*run
	r.mu.Lock()
	for _, j := range view.Jobs {
		if j.Node == r.System.Self && r.mu.runs[j.JobRun] == nil {
			u := &run{Job: j}
			r.mu.runs[j.JobRun], stale = u, append(stale, u)
		}
	}
	for _, u := range r.mu.runs {
		live = append(live, u)
	}
	r.mu.Unlock()
	for _, u := range live {
		r.followRun(view, u)
	}
	return stale
}

func (r *Runner) followRun(view *catalog.Snapshot, u *run) {
	r.mu.Lock()
	recorded := u.recorded
	r.mu.Unlock()
	switch j, _ := view.Job(u.ID); {
	case recorded == 0 || view.Generation < recorded:
	case j.JobRun != u.JobRun:
		u.cancel(errFenced)
	case j.Cancelled:
		u.cancel(ErrCancelled)
	}
}

// step calls a job's Step, and enforces its stall limit and its deadline.
func (r *Runner) step(ctx context.Context, s Spec, a *Attempt) error {
	j := a.state
	stepCtx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r.mu.Lock()
	stall := j.stall
	r.mu.Unlock()
	if stall > 0 {
		timer := time.AfterFunc(stall, func() { cancel(fmt.Errorf("%w for %s", errStalled, stall)) })
		defer timer.Stop()
		a.alive = func() { timer.Reset(stall) }
	}
	err := s.Step(readers.OfJob(stepCtx, s.ID()), a)
	if err == nil || ctx.Err() != nil {
		return err
	}
	r.mu.Lock()
	if cause := context.Cause(stepCtx); cause != nil {
		err, j.stall = fmt.Errorf("%w: %w", cause, err), 2*stall
	}
	if j.stepFail.IsZero() {
		j.stepFail = time.Now()
	}
	failing := time.Since(j.stepFail)
	r.mu.Unlock()
	if now, wanted := r.find(r.System.Catalog.Snapshot(), j.id); wanted && now.Deadline > 0 && failing >= now.Deadline {
		ctx, cancel := context.WithTimeout(ctx, r.System.Timeout())
		defer cancel()
		_, failed := r.System.Commit(ctx, now.GiveUp(err))
		return errors.Join(err, failed)
	}
	return err
}
