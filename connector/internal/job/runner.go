package job

// The Runner, which starts and stops the attempts of a node.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/system"
	"nyala/internal/wait"
)

const (
	pollInterval = 500 * time.Millisecond // neither leadership nor Spec.Due signals a change
	retryFirst   = 250 * time.Millisecond
	retryMax     = 5 * time.Second
)

// Options are the dependencies of a Runner.
type Options struct {
	System    *system.Group
	Attempted func(work, subject string, err error) // gets the outcomes of the jobs that name their Work
	Logger    *slog.Logger
	Context   context.Context // done when the node stops
	// Reached gets "job.KIND.COMMAND" before each command of a job. Only tests set it.
	Reached func(point string)
}

// Runner runs the jobs of one node.
type Runner struct {
	Options
	Sources []Source // set before any method is called

	wake chan struct{}
	mu   struct {
		sync.Mutex
		jobs    map[string]*state // those of the catalog that this node runs, by id
		runs    map[catalog.JobRun]*run
		watched map[string]watched // by id
		last    catalog.Micros     // the latest JobRun.At
	}
}

// state is what a node remembers of a job while it is responsible for it. Runner.mu guards the fields
// that follow the blank line.
type state struct {
	id     string
	config any
	ctx    context.Context // done when the node no longer runs the job
	stop   context.CancelFunc

	State
	spec     Spec
	next     time.Time // earliest time of the next attempt
	stall    time.Duration
	pauses   wait.Backoff
	stepFail time.Time // since when Step has failed; zero after it has advanced
}

// State is the condition of a job on the node that runs it.
type State struct {
	Since     time.Time // when this node became responsible
	Running   bool
	Err       error     // of the last attempt
	Failing   time.Time // since when attempts have failed
	Cancelled bool      // a user cancelled the last attempt
	Waits     string    // the conflict that rejected the last attempt
}

// New returns a Runner.
func New(o Options) *Runner {
	r := &Runner{Options: o, wake: make(chan struct{}, 1)}
	r.mu.jobs, r.mu.runs = map[string]*state{}, map[catalog.JobRun]*run{}
	r.mu.watched = map[string]watched{}
	return r
}

// Owns reports whether this node runs the jobs that name a node, or none. Two leaders may briefly both
// think so, and the fence then decides.
func (r *Runner) Owns(node string) bool {
	return node == r.System.Self.Node || node == "" && r.System.Leads()
}

// State returns the condition of a job, if this node runs it.
func (r *Runner) State(id string) (State, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if j := r.mu.jobs[id]; j != nil {
		return j.State, true
	}
	return State{}, false
}

// Retry ends the pause after a failure or a cancellation, because a request has done the job.
func (r *Runner) Retry(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if j := r.mu.jobs[id]; j != nil && (j.Err != nil || j.Cancelled) {
		j.next = time.Now()
	}
}

// Run runs the jobs of this node until ctx is done. The catalog must have caught up.
func (r *Runner) Run(ctx context.Context) {
	var work sync.WaitGroup
	defer work.Wait()
	for ctx.Err() == nil {
		view := r.System.Catalog.Snapshot()
		for _, stale := range r.followRuns(view) {
			work.Go(func() { r.end(stale) })
		}
		for _, j := range r.choose(r.follow(ctx, view)) {
			work.Go(func() { r.attempt(j) })
		}
		view.Pace(ctx)
		select {
		case <-view.Superseded():
		case <-r.wake:
		case <-time.After(pollInterval):
		case <-ctx.Done():
		}
	}
}

func (r *Runner) specs(view *catalog.Snapshot) (all []Spec) {
	for _, source := range r.Sources {
		all = append(all, source(view)...)
	}
	return all
}

func (r *Runner) find(view *catalog.Snapshot, id string) (Spec, bool) {
	for _, s := range r.specs(view) {
		if s.ID() == id {
			return s, true
		}
	}
	return Spec{}, false
}

// follow stops the jobs that this node must no longer run, and returns those that could start.
func (r *Runner) follow(ctx context.Context, view *catalog.Snapshot) (ready []state) {
	mine := map[string]Spec{}
	for _, s := range r.specs(view) {
		if s.Step != nil && r.Owns(s.Node) {
			mine[s.ID()] = s
		}
	}
	var ended []Spec
	r.mu.Lock()
	for id, j := range r.mu.jobs {
		if s, ok := mine[id]; !ok || s.Config != j.config {
			j.stop()
		}
		if j.ctx.Err() != nil && !j.Running { // so that its successor does not overlap it
			ended = append(ended, j.spec)
			delete(r.mu.jobs, id)
		}
	}
	now := time.Now()
	for id, s := range mine {
		j := r.mu.jobs[id]
		if j == nil {
			j = &state{id: id, config: s.Config, State: State{Since: now}, next: now.Add(s.Delay), stall: s.Stall,
				pauses: wait.Doubling(retryFirst, cmp.Or(s.RetryMax, retryMax))}
			j.ctx, j.stop = context.WithCancel(ctx)
			r.mu.jobs[id] = j
		}
		j.spec = s
		if !j.Running && !now.Before(j.next) {
			ready = append(ready, *j)
		}
	}
	r.mu.Unlock()
	for _, s := range ended {
		r.report(s, nil)
	}
	return ready
}

// choose marks the jobs that start now as running. Those that have waited longest come first.
func (r *Runner) choose(ready []state) (chosen []*state) {
	ready = slices.DeleteFunc(ready, func(j state) bool { return j.Err == nil && j.spec.Due != nil && !j.spec.Due() })
	slices.SortFunc(ready, func(a, b state) int { return cmp.Or(a.next.Compare(b.next), cmp.Compare(a.id, b.id)) })
	r.mu.Lock()
	defer r.mu.Unlock()
	running := map[catalog.JobKind]int{}
	for _, j := range r.mu.jobs {
		if j.Running {
			running[j.spec.Kind]++
		}
	}
	for _, copied := range ready {
		kind := copied.spec.Kind
		if limit := copied.spec.AtOnce; limit == 0 || running[kind] < limit {
			j := r.mu.jobs[copied.id]
			j.Running, chosen = true, append(chosen, j)
			running[kind]++
		}
	}
	return chosen
}

// attempt runs a job once, and schedules the next attempt.
func (r *Runner) attempt(j *state) {
	defer wait.Signal(r.wake)
	r.mu.Lock()
	spec, last := j.spec, j.Err
	r.mu.Unlock()
	a := &Attempt{runner: r, state: j}
	began := false
	err := r.execute(j.ctx, spec, &a.Progress, func(ctx context.Context, view *catalog.Snapshot) error {
		now, wanted := r.find(view, j.id)
		if !wanted || now.Config != j.config {
			return nil
		}
		a.View, began = view, true
		return r.step(ctx, now, a)
	})
	pause, waits, cancelled := max(spec.Every, retryFirst), "", errors.Is(err, ErrCancelled)
	switch rejected, _ := errors.AsType[*catalog.RefusedError](err); {
	case j.ctx.Err() != nil, cancelled:
		err = nil
	case !began && rejected != nil && rejected.Code == catalog.Conflict:
		err, waits, pause = nil, rejected.Reason, 2*pollInterval
	case err == nil && spec.Due != nil:
		pause = 2 * pollInterval
	case err != nil && (last == nil || last.Error() != err.Error()):
		r.Logger.Warn(string(spec.Kind)+" failed", "job", j.id, "subject", spec.Subject, "error", err)
	}
	r.noteOutcome(j, err)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		pause = j.pauses.NextBackOff()
	}
	j.Running, j.Waits, j.Cancelled, j.next = false, waits, cancelled, time.Now().Add(pause)
}

// noteOutcome starts, continues or ends a streak of failures.
func (r *Runner) noteOutcome(j *state, err error) {
	r.mu.Lock()
	if err == nil {
		j.pauses.Reset()
		j.stepFail = time.Time{}
	} else if j.Err == nil {
		j.Failing = time.Now()
	}
	j.Err = err
	spec := j.spec
	r.mu.Unlock()
	r.report(spec, err)
}

func (r *Runner) report(s Spec, err error) {
	if s.Work != "" {
		r.Attempted(s.Work, s.Subject, err)
	}
}
