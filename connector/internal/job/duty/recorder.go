package duty

// The Recorder, which lists the duties and their successes in the catalog.

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/definition"
	"nyala/connector/internal/cluster/system"
	"nyala/internal/wait"
	"nyala/store"
)

const (
	pollInterval = 2 * time.Second
	scrubEvery   = 24 * time.Hour // as the store's scrubber does
	// newerBy is how much newer than the recorded result another one must be. The time of a result is
	// derived from its age, so it differs a little at each poll.
	newerBy = catalog.Micros(time.Second / time.Microsecond)
)

// Source is the recurring work of one feature.
type Source struct {
	// Schedules lists the duties that a definition calls for. It is nil if the feature has none.
	Schedules func(*configs.Config) []catalog.Schedule
	// Results passes on the age of each duty's newest result that this node knows.
	Results func(add func(id catalog.DutyID, ageSeconds float64))
	// Outcomes lists the commands that record what else this node knows, and a view lacks. It may be nil.
	Outcomes func(*catalog.Snapshot) []catalog.Command
}

// reasonMax bounds the characters of a failure's reason in the catalog.
const reasonMax = 500

// Failed returns the command that records the start of a series of failures.
func Failed(id catalog.DutyID, since catalog.Micros, reason string) catalog.Command {
	return catalog.NoteFailure{DutyID: id, Failure: catalog.Failure{Since: since, Reason: fmt.Sprintf("%.*s", reasonMax, reason)}}
}

// Recorder records the results of one node.
type Recorder struct {
	System     *system.Group
	Definition *definition.Keeper
	Tablets    *store.Manager
	Sources    []Source
	Ready      func() bool // the node has opened its tablets
	Logger     *slog.Logger
}

// Run loops until ctx is done. What could not be recorded is tried again at the next poll.
func (r *Recorder) Run(ctx context.Context) {
	for ; ctx.Err() == nil; wait.Sleep(ctx, pollInterval) {
		view := r.System.Catalog.Snapshot()
		if r.System.Leads() {
			r.setDuties(ctx, view)
		}
		r.noteOutcomes(ctx, view)
		if successes := r.newSuccesses(view); successes != nil {
			r.commit(ctx, catalog.NoteDuties{Successes: successes})
		} else {
			r.urgeScrub(view)
		}
	}
}

// setDuties makes the duties follow the definition and the nodes.
func (r *Recorder) setDuties(ctx context.Context, view *catalog.Snapshot) {
	config, err := r.Definition.Active(view)
	if err != nil { // the status reports it, and the duties stay as they are
		return
	}
	var schedules []catalog.Schedule
	for _, s := range r.Sources {
		schedules = append(schedules, s.Schedules(config)...)
	}
	for _, n := range view.Nodes {
		schedules = append(schedules, catalog.Schedule{DutyID: catalog.ScrubOf(n.Member()), Every: scrubEvery})
	}
	if !view.HasDuties(schedules) {
		r.commit(ctx, catalog.Fenced{Revision: view.Definition.Newest().Number, Command: catalog.SetDuties{Schedules: schedules}})
	}
}

func (r *Recorder) noteOutcomes(ctx context.Context, view *catalog.Snapshot) {
	for _, s := range r.Sources {
		if s.Outcomes == nil {
			continue
		}
		for _, c := range s.Outcomes(view) {
			r.commit(ctx, c)
		}
	}
}

// newSuccesses lists the results that this node knows, and the view lacks. It goes by their ages,
// because the workers date them by different clocks.
func (r *Recorder) newSuccesses(view *catalog.Snapshot) (successes []catalog.Success) {
	now := r.System.Now() // before the ages, so that a delay cannot make a result newer
	add := func(id catalog.DutyID, ageSeconds float64) {
		at := catalog.Micros(now.Add(-time.Duration(ageSeconds * float64(time.Second))).UnixMicro())
		if d, known := view.Duty(id); known && at > d.Succeeded+newerBy {
			successes = append(successes, catalog.Success{DutyID: id, At: at})
		}
	}
	for _, s := range r.Sources {
		s.Results(add)
	}
	if ended := r.Tablets.Scrubbed(); !ended.IsZero() {
		add(catalog.ScrubOf(r.System.Self), time.Since(ended).Seconds())
	}
	return successes
}

// urgeScrub starts a late scrub at once, for example after the node was down for days.
func (r *Recorder) urgeScrub(view *catalog.Snapshot) {
	d, known := view.Duty(catalog.ScrubOf(r.System.Self))
	late := known && d.Overdue(catalog.Micros(r.System.Now().UnixMicro())) > 0
	if late && r.Ready() {
		r.Tablets.ScrubNow()
	}
}

func (r *Recorder) commit(ctx context.Context, c catalog.Command) {
	ctx, cancel := context.WithTimeout(ctx, r.System.Timeout())
	defer cancel()
	if _, err := r.System.Commit(ctx, c); err != nil {
		r.Logger.Debug("duties not recorded", "error", err)
	}
}
