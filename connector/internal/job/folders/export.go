package folders

// Export, which brings the folders up to date in one or more rounds.

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math"
	"path"
	"slices"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/export"
	"nyala/connector/export/place"
	"nyala/connector/internal/progress"
	"nyala/connector/read/query"
	"nyala/store/schema"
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

// Result describes an export after a run.
type Result struct {
	api.ExportRun
	// NextDue is the time through which the table must be complete for the next folder.
	NextDue int64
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
			return r, nil
		}
	}
}

// begin loads or creates the index, and checks that the table and the settings can continue it.
func (r *round) begin(ctx context.Context) error {
	if err := r.load(ctx); err != nil {
		return err
	}
	if r.index == nil {
		if err := r.Probe(ctx); err != nil {
			return err
		}
		if err := r.createIndex(); err != nil {
			return err
		}
	}
	if err := cmp.Or(r.checkSource(), r.checkSettings()); err != nil {
		return err
	}

	if err := r.followLayout(); err != nil {
		return err
	}
	if err := r.followRetention(); err != nil {
		return err
	}
	r.followedFrom = r.firstFollowed()

	// A writer with a snapshot from before the purge must not begin afterwards.
	r.mustSave = r.mustSave || r.purge != nil
	return nil
}

// load reads the index before it takes the snapshot, so that the snapshot is the later of the two.
func (r *round) load(ctx context.Context) (err error) {
	if r.index, err = loadIndex(ctx, r.Place); err != nil {
		return err
	}
	saved := cmp.Or(r.index, &index{Path: r.Export.Path, TimeZone: r.Export.TimeZone})
	if err := r.Check(saved.ID, saved.Checked); err != nil {
		return err
	}
	r.savedAt = saved.Checked
	if r.calendar, err = newCalendar(saved.Path, saved.TimeZone); err != nil {
		return err
	}

	if r.snapshot, err = r.Source.Snapshot(ctx, r.Export.Table, 0); err != nil {
		return err
	}
	if r.snapshot.TableID == "" {
		return errors.New("the catalog is unavailable, so the table's columns cannot be confirmed")
	}
	r.tablets = tabletsOf(r.snapshot)
	return nil
}

func (r *round) createIndex() error {
	var id [8]byte
	rand.Read(id[:])
	r.index = &index{
		Format: indexFormat, ID: hex.EncodeToString(id[:]),
		Source: r.sourceID(), Path: r.Export.Path, TimeZone: r.Export.TimeZone, By: r.byPosition(),
		Added:   min(cmp.Or(r.Added, math.MaxInt64), r.snapshot.Timestamp),
		Folders: map[int64]*folder{}, Layouts: map[int]*layout{},
	}

	keptFrom, err := r.tableKeptFrom()
	r.index.Earliest = keptFrom
	r.index.KeptFrom = keptFrom
	r.index.LostBelow = keptFrom
	r.index.Released = math.MinInt64
	return err
}

// sourceID identifies the snapshot's table. A rebuilt table continues its predecessor's export.
func (r *round) sourceID() string { return cmp.Or(r.snapshot.Origin, r.snapshot.TableID) }

// byPosition returns the position of the export's by in the primary key, or -1.
func (r *round) byPosition() int {
	s := r.snapshot.Schema
	return slices.Index(s.Key, s.Position(r.Export.By))
}

// hasPeriods reports whether each folder has the rows of a period, and not a full copy.
func (x *index) hasPeriods() bool { return x.By >= 0 }

// checkSource checks that the folders are those of the snapshot's table, and not newer than the snapshot.
func (r *round) checkSource() error {
	x, s := r.index, r.snapshot
	if x.Source != r.sourceID() {
		return fmt.Errorf("%s has the folders of table %s, but this is table %s (%s), which may be a restored or recreated one: %s",
			r.Place.URI(""), x.Source, r.sourceID(), s.Table, startOver)
	}
	if last := x.Layouts[x.Current]; s.Timestamp <= x.Checked || (last != nil && s.Schema.Version < last.Schema) {
		return fmt.Errorf("this node's clock or catalog has not advanced past the last export, which is as of %s", timeText(x.Checked))
	}
	return nil
}

// checkSettings checks that each row would go to the folder that has it already.
func (r *round) checkSettings() error {
	x, e := r.index, r.Export
	switch {
	case e.By != "" && r.byPosition() < 0:
		return fmt.Errorf("column %s is not in the primary key of table %s: correct the export's by", e.By, e.Table)
	case x.Path != e.Path || cmp.Or(x.TimeZone, "UTC") != cmp.Or(e.TimeZone, "UTC"):
		return fmt.Errorf("%s has the folders %s in the time zone %s: keep those settings, or %s",
			r.Place.URI(""), x.Path, cmp.Or(x.TimeZone, "UTC"), startOver)
	case x.By != r.byPosition():
		return fmt.Errorf("the folders in %s were written with another by: keep that setting, or %s", r.Place.URI(""), startOver)
	}
	return nil
}

// isRangedBy reports whether the table's ranges are spans of the column that decides the period.
func (r *round) isRangedBy() bool {
	s := r.snapshot.Schema
	return r.index.hasPeriods() && s.Range != nil && s.Range.Column == s.Key[r.index.By]
}

// tableKeptFrom returns the time before which the table has dropped all rows, or math.MinInt64.
func (r *round) tableKeptFrom() (int64, error) {
	if r.snapshot.KeptFrom == "" || !r.isRangedBy() {
		return math.MinInt64, nil
	}
	at, ok := schema.ParseTime(r.snapshot.KeptFrom, schema.ZoneRequired)
	if !ok {
		return 0, fmt.Errorf("the table keeps its rows from %q, which is not a time", r.snapshot.KeptFrom)
	}
	return at.UnixMicro(), nil
}

// followRetention notes which rows only the folders have.
func (r *round) followRetention() error {
	keptFrom, err := r.tableKeptFrom()
	if x := r.index; keptFrom > x.KeptFrom {
		x.KeptFrom = keptFrom
		if keptFrom > x.Released {
			x.LostBelow = keptFrom
		}
		r.mustSave = true
	}

	// A range is dropped only after a newer state has been noted.
	if r.isRangedBy() && len(r.tablets) > 0 && r.tablets[0].Low < r.DueBelow {
		r.mustSave = true
	}
	return err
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

// rejection returns the reason for the oldest rejected folder, or nil.
func (r *run) rejection() error {
	if len(r.rejected) == 0 {
		return nil
	}

	oldest := r.rejected[slices.Min(slices.Collect(maps.Keys(r.rejected)))]
	if len(r.rejected) == 1 {
		return oldest
	}
	return fmt.Errorf("at least %d folders are not written; in the first, %w", len(r.rejected), oldest)
}

// result describes the folders as the round has left them.
func (r *round) result() *Result {
	summary := &api.ExportFolders{}
	out := &Result{ExportRun: api.ExportRun{
		Timestamp: r.snapshot.Timestamp, WrittenRows: r.writtenRows, WrittenBytes: r.writtenBytes, Folders: summary,
	}}

	var newest *folder
	for _, f := range r.index.Folders {
		if !f.isPublished() {
			continue
		}
		out.Rows += f.Rows
		out.Files += int64(f.fileCount())
		out.Bytes += f.Bytes
		if newest == nil || f.Start > newest.Start {
			newest = f
		}

		summary.Published++
		summary.LackingChanges += f.Lacks
		if f.Changed != 0 && r.index.hasPeriods() && !r.isSealed(f) && !r.Export.IgnoreChanges {
			summary.AwaitingRewrite++
		}
	}
	if newest != nil {
		summary.Newest = r.calendar.folderOf(newest.span)
		out.Metadata = r.Place.URI(path.Join(summary.Newest, markerName))
	}

	if r.index.hasPeriods() {
		r.describePeriods(out)
	} else {
		r.describeCopies(out)
	}
	return out
}

func compareSpans(a, b span) int { return cmp.Compare(a.Start, b.Start) }

func compareFolders(a, b *folder) int { return compareSpans(a.span, b.span) }
