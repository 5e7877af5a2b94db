package folders

// Export, which brings the folders up to date in one or more rounds.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"nyala/configs"
	"nyala/connector/export"
	"nyala/connector/export/place"
	"nyala/connector/internal/progress"
	"nyala/connector/read/query"
	"nyala/store/vfs"
)

// Source provides the tables. It is a node, or a model of one in tests.
type Source interface {
	Snapshot(ctx context.Context, table string, at int64) (*export.Snapshot, error)
	Rows(ctx context.Context, table string, q query.Request) (query.Stream, error)
}

// Options configure a run. All functions are required. Times are in microseconds since 1970.
type Options struct {
	Source Source
	Export configs.Export
	Place  place.Place

	Added    int64 // when the export was added, or 0 for now
	DueBelow int64 // retention waits for the ranges below this time; math.MinInt64 without retention
	Eager    bool  // changes do not wait, and a full copy is written at once

	// Probe tests the guarantees of a new destination. nyala apply does too, but it cannot during an
	// outage, and an export in the nodes' files is never applied.
	Probe func(context.Context) error
	// Check may reject the destination, which is as of a timestamp. Both values are zero for a new one.
	Check func(id string, at int64) error
	// Note records the state of the destination in the catalog.
	Note func(context.Context, *export.Snapshot, State) error
	// CreateTemp returns a local file that vanishes when it is closed.
	CreateTemp func() (vfs.File, error)
	// Progress is called whenever the run advances.
	Progress func()
}

// State is what the catalog needs to know of a destination.
type State struct {
	ID string // random for each export that starts over
	At int64  // all changes up to this timestamp are written or noted
	// FinalBelow is a time before which the folders have all rows that they will ever get, as of At.
	FinalBelow int64
}

// run is what the rounds of one call share.
type run struct {
	Options
	purge *Selection // nil unless the call is a purge
	meter *progress.Meter

	// Each period is attempted once, so that the call ends although the table keeps changing.
	written  map[int64]bool
	rejected map[int64]error

	writtenRows, writtenBytes int64
}

func newRun(ctx context.Context, o Options, purge *Selection) *run {
	return &run{Options: o, purge: purge, meter: progress.From(ctx), written: map[int64]bool{}, rejected: map[int64]error{}}
}

func (r *run) handled(period span) bool {
	return r.written[period.Start] || r.rejected[period.Start] != nil
}

// round writes some folders as of one snapshot.
type round struct {
	*run
	index    *index
	snapshot *export.Snapshot
	tablets  []tablet
	calendar calendar

	followedFrom int64 // the start of the oldest period that the export writes
	savedAt      int64 // index.Checked in the saved index
	isRebuilt    bool  // the table was rebuilt since the last round
	mustSave     bool  // the index differs from the saved one in more than index.Checked
	hasMore      bool  // another round is needed

	takeover takeover // set by the last round
}

// Export writes the folders that are due. It returns both a result and an error if it has rejected some
// folders, and written the others.
func Export(ctx context.Context, o Options) (*Result, error) {
	r, err := runRounds(ctx, o, nil)
	if err != nil {
		return nil, err
	}
	return r.result(), r.rejection()
}

// runRounds returns the last round.
func runRounds(ctx context.Context, o Options, purge *Selection) (*round, error) {
	shared := newRun(ctx, o, purge)
	for {
		r := &round{run: shared}
		if err := r.begin(ctx); err != nil {
			return nil, err
		}
		if err := r.writeDueFolders(ctx); err != nil {
			return nil, err
		}
		if err := r.finish(ctx); err != nil {
			return nil, err
		}
		if !r.hasMore {
			r.takeover = r.checkTakeover(ctx)
			return r, nil
		}
	}
}

// writeDueFolders marks the due folders in the index, and writes them.
func (r *round) writeDueFolders(ctx context.Context) error {
	r.meter.Step("looking for changes")
	if err := r.watchFolders(ctx); err != nil {
		return err
	}

	plan := r.planCopy
	if r.index.hasPeriods() {
		plan = r.planPeriods
	}
	tasks, err := plan(ctx)
	if err != nil || len(tasks) == 0 {
		return err
	}
	if err := r.save(ctx); err != nil {
		return err
	}

	var rows int64
	for _, t := range tasks {
		rows += t.rows
	}
	r.meter.Begin("writing folders", rows, "rows")

	r.mustSave = true
	for _, t := range tasks {
		if err := r.write(ctx, t); err != nil {
			return r.failed(ctx, t, err)
		}
	}
	return nil
}

// failed saves the folders that were written before a task failed, so that the retries do not rewrite
// them under their readers.
func (r *round) failed(ctx context.Context, t *task, err error) error {
	err = fmt.Errorf("%s: %w", r.calendar.folderOf(t.span), err)
	if errors.Is(err, ErrConcurrent) || len(r.written) == 0 {
		return err
	}
	return errors.Join(err, r.save(ctx))
}

// finish cleans up after earlier writers, saves the index, and reports it to the catalog.
func (r *round) finish(ctx context.Context) error {
	if !r.index.hasPeriods() {
		if err := r.removeOldCopies(ctx); err != nil {
			return err
		}
	}

	for _, f := range r.index.Folders {
		if f.Writing && r.isSealed(f) {
			f.abandonWrite(r.snapshot.Timestamp)
		}
	}
	if err := r.filterFiles(ctx, nil); err != nil {
		return err
	}

	finalBelow := int64(math.MinInt64)
	if r.index.hasPeriods() {
		finalBelow = r.finalBelow()
		r.index.Released = max(r.index.Released, finalBelow)
	}
	if r.mustSave {
		if err := r.save(ctx); err != nil {
			return err
		}
	}

	// If the index was not saved, nothing has changed since it was, so FinalBelow holds for that time too.
	return r.Note(ctx, r.snapshot, State{ID: r.index.ID, At: r.savedAt, FinalBelow: finalBelow})
}

func (r *round) save(ctx context.Context) error {
	r.Progress()
	if err := r.index.save(ctx, r.Place); err != nil {
		return err
	}
	r.savedAt = r.index.Checked
	r.mustSave = false
	return nil
}

func compareSpans(a, b span) int { return cmp.Compare(a.Start, b.Start) }

func compareFolders(a, b *folder) int { return compareSpans(a.span, b.span) }
