package erase

// The execution of one request.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/dustin/go-humanize/english"
	"golang.org/x/sync/errgroup"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/job"
	"nyala/connector/read"
	"nyala/store/batch"
	"nyala/store/schema"
)

const tabletsAtOnce = 4 // each holds the buffers of a scan

var errReplaced = errors.New("the table was rebuilt, renamed or dropped meanwhile")

// run is a request in progress.
type run struct {
	*Server
	*request
	selected       selections
	progress       job.Progress
	connectors     []configs.Connector // of the active definition
	logs           sync.Map            // by connector: a function that lists its partitions once
	unevaluated    textMatches
	inCopies       []catalog.TabletID // whose remnants are being purged; set by listTables
	versionIsAhead atomic.Bool        // a selected row has a version in the future
	mu             struct {
		sync.Mutex
		report   api.Deletion
		holding  []uint64        // the tablets that had selected rows
		keys     map[string]bool // conditions for the first selected rows of a purge by value
		moreKeys bool            // keys is full
		purged   purgedKeys      // of a purge by value
	}
}

// begin checks a request.
func (s *Server) begin(ctx context.Context, q *request) (*run, error) {
	r := &run{Server: s, request: q}
	return r, r.prepare(ctx)
}

// prepare binds the request to the newest catalog.
func (r *run) prepare(ctx context.Context) error {
	step, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	view, err := r.System.Latest(step)
	if err != nil {
		return err
	}
	defined, err := r.Definition.Active(view)
	if err != nil {
		return err
	}
	r.connectors = defined.Connectors
	r.update(func(d *api.Deletion) {
		*d = api.Deletion{Table: r.Table, DryRun: r.DryRun, Rows: d.Rows, DeadLetters: d.DeadLetters, Tablets: d.Tablets}
	})
	if r.selected, err = r.bind(ctx, view); err != nil {
		return err
	}
	return r.checkTable(step)
}

// target returns the table that the request names.
func (r *run) target() *catalog.Table { return cmp.Or(r.selected.rows, r.selected.letters).table }

// checkTable fails if a rebuild is copying the table or has replaced it, and may have missed deletes.
func (r *run) checkTable(ctx context.Context) error {
	view, err := r.commit(ctx, catalog.NoteDeletes{Table: r.target().ID})
	if err != nil {
		return err
	}
	if t, ok := view.Table(r.Table); !ok || t.ID != r.target().ID {
		return errReplaced
	}
	return nil
}

// execute starts over if the table was renamed or rebuilt meanwhile, because much is found by its name.
func (r *run) execute(ctx context.Context) error {
	for {
		err := r.attempt(ctx)
		now, exists := successor(r.System.Catalog.Snapshot(), r.target())
		if !exists || r.DryRun || now.ID == r.target().ID && now.Name == r.Table {
			return err
		}
		r.Table, r.Hashed = now.Name, false
		if err := r.prepare(ctx); err != nil {
			return err
		}
	}
}

// successor returns a table as it is now, or the one that a rebuild has put in its place.
func successor(view *catalog.Snapshot, t *catalog.Table) (*catalog.Table, bool) {
	now, exists := view.TableByID(t.ID)
	i := slices.IndexFunc(view.Tables, func(o *catalog.Table) bool { return o.Rebuilt.Origin == t.Origin() })
	if exists && now.Retired && !t.Retired && i >= 0 {
		return view.Tables[i], true
	}
	return now, exists
}

func (r *run) attempt(ctx context.Context) error {
	if r.DryRun && r.selected.rows == nil {
		if err := r.eachInTable(ctx, r.selected.letters, func(b *batch.Batch, row int) { r.listLetter(b, row, "") }); err != nil {
			return err
		}
	}
	if err := r.deleteFrom(ctx, r.selected.of(r.Table)); err != nil {
		return err
	}
	if err := r.checkTable(ctx); err != nil {
		return err
	}
	r.addWarnings()
	if r.Purge {
		return r.purge(ctx)
	}
	for _, e := range r.Definition.Now().Config.Exports {
		switch {
		case e.Table != r.Table:
		case e.KeepDropped || (e.By != "" && !e.IgnoreChanges && r.target().KeptFrom() != ""):
			r.outOfReach("the archived ranges in %s, which only a purge changes", e.Location())
		case e.IgnoreChanges || (e.Format == configs.FormatParquet && e.By == ""):
			r.outOfReach("the published folders in %s, which only a purge changes", e.Location())
		}
	}
	return nil
}

// deleteFrom deletes the selected rows from all tablets that can have them.
func (r *run) deleteFrom(ctx context.Context, of *selection) error {
	r.step("reading table %s", of.table.Name)
	s, err := r.settle(ctx, of.table, func(t *catalog.Table) []catalog.TabletID { return read.Candidates(t, of.plan) })
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(tabletsAtOnce)
	r.progress.Begin("searching table "+of.table.Name, int64(len(s.Tablets)), "tablets")
	for _, id := range s.Tablets {
		g.Go(func() error {
			d := &tabletDelete{run: r, selection: of, id: id, at: s.Timestamp}
			if err := ctx.Err(); err != nil {
				return err
			}
			err := d.do(ctx)
			if err == nil && d.rewrites {
				err = r.ColdRanges.MoveBack(ctx, id)
			}
			if err != nil {
				return fmt.Errorf("table %s: tablet %d: %w", of.table.Name, id, err)
			}
			r.finished(d)
			return nil
		})
	}
	return g.Wait()
}

func (r *run) finished(d *tabletDelete) {
	r.progress.Add(1)
	if d.kept > 0 {
		r.remains("%s at or after the connector's checkpoint: let the connector continue, and repeat the command",
			english.Plural(int(d.kept), "dead letter", ""))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if d.holds {
		r.mu.holding = append(r.mu.holding, uint64(d.id))
	}
	if d.holds || d.hidden {
		r.mu.report.Tablets++
	}
}

// settle settles exactly this table at the current time.
func (s *Server) settle(ctx context.Context, t *catalog.Table, choose func(*catalog.Table) []catalog.TabletID) (*read.Settled, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	settled, err := s.Reader.Settle(ctx, t.Name, 0, choose)
	if now, ok := s.System.Catalog.Snapshot().Table(t.Name); !ok || now.ID != t.ID {
		return nil, errReplaced
	}
	return settled, err
}

// update changes the report, and returns a copy. Its lists are only appended to.
func (r *run) update(change func(*api.Deletion)) api.Deletion {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.mu.report)
	return r.mu.report
}

func (r *run) report() api.Deletion {
	d := r.update(func(*api.Deletion) {})
	d.Step, d.Progress = r.progress.Report()
	return d
}

func (r *run) count(t *catalog.Table, rows int64) {
	r.update(func(d *api.Deletion) {
		if t.Name == schema.DeadLettersTable {
			d.DeadLetters += rows
		} else if t.Name == r.Table {
			d.Rows += rows
		}
	})
}

func (r *run) step(format string, args ...any) {
	r.progress.Step(fmt.Sprintf(format, args...))
}

func (r *run) remains(format string, args ...any) {
	r.update(func(d *api.Deletion) { d.Remaining = append(d.Remaining, fmt.Sprintf(format, args...)) })
}

func (r *run) outOfReach(format string, args ...any) {
	r.update(func(d *api.Deletion) { d.OutOfReach = append(d.OutOfReach, fmt.Sprintf(format, args...)) })
}
