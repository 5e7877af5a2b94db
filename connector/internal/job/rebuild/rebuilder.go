package rebuild

// Rebuilder, which chooses and runs the next step.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/cluster/definition"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/job"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/progress"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	shortPass  = 2 * time.Second // after a pass this short, the connectors and direct writes pause for the final one
	passesMax  = 10              // they also pause after this many, since the copy may never catch up
	stallLimit = 30 * time.Second
	awaitLimit = 5 * time.Second // an attempt fails after it has waited this long for writes or the cut
	retryPause = 200 * time.Millisecond
	awaitPoll  = 50 * time.Millisecond
	// The rebuild stops if it fails for longer while it holds up direct writes, or only the connectors.
	writeDeadline = time.Minute
	cutDeadline   = 5 * time.Minute
)

// Rebuilder advances the catalog's rebuild.
type Rebuilder struct {
	*feature.Host
	writer   *ingest.TableWriter
	replayer *replay.Replayer
}

// step is one attempt to advance a rebuild.
type step struct {
	*Rebuilder
	catalog.Rebuild // advance updates Pass
	old, hidden     *catalog.Table
	connectors      []*catalog.Connector
	meter           *progress.Meter
	progress        func() // postpones the restart of a stalled step
	advanced        func() // ends a streak of failures
}

// failure ends a rebuild. Only the lines after its first may show values.
type failure string

func (f failure) Error() string { return string(f) }

// jobs implements job.Source.
func (r *Rebuilder) jobs(view *catalog.Snapshot) []job.Spec {
	b := view.Rebuild
	if b == nil {
		return nil
	}
	at := definition.RebuildOf(view, control.Nodes{})
	spec := job.Spec{
		Kind: catalog.JobRebuild, Key: fmt.Sprint(b.New), Subject: b.Spec.Name, Table: b.Old, Step: r.run, Stall: stallLimit,
		Detail: fmt.Sprintf("%d of %d rows: %s", at.Copied, at.Rows, at.Step),
		Cancel: catalog.CancelRebuild{New: b.New}, Work: workRebuild, RetryMax: time.Second,
		GiveUp: func(err error) catalog.Command {
			return catalog.AdvanceRebuild{New: b.New, From: b.Pass, Error: "it held up other writes for too long: " + err.Error()}
		},
	}
	old, _ := view.TableByID(b.Old)
	if holdsUpWrites := b.Pass.Writes.Paused && old.HasDirectWrites(); holdsUpWrites || (!b.AcceptsWrites && view.AwaitedWrite() != "") {
		spec.Deadline = writeDeadline
	} else if b.Pass.Cut {
		spec.Deadline = cutDeadline
	}
	return append(r.shareJobs(view, spec), spec)
}

// run takes steps until the rebuild has ended.
func (r *Rebuilder) run(ctx context.Context, a *job.Attempt) error {
	for view := a.View; view.Rebuild != nil && view.Rebuild.New == a.View.Rebuild.New; view = r.System.Catalog.Snapshot() {
		s := r.newStep(view, a)
		s.show(view)
		if err := s.conclude(ctx, s.run(ctx)); err != nil {
			return err
		}
	}
	return nil
}

func (r *Rebuilder) newStep(view *catalog.Snapshot, a *job.Attempt) *step {
	s := &step{Rebuilder: r, Rebuild: *view.Rebuild, meter: &a.Meter, progress: a.Alive, advanced: a.Advanced}
	s.old, _ = view.TableByID(s.Old)
	s.hidden, _ = view.TableByID(s.New)
	s.connectors = view.ConnectorsOf(s.old.Name)
	return s
}

// show names the step in the job's progress. Only the first pass knows its number of rows.
func (s *step) show(view *catalog.Snapshot) {
	at := definition.RebuildOf(view, control.Nodes{})
	switch {
	case s.Pass.Number == 1 && !s.Pass.Cut:
		s.meter.Resume(at.Step, at.Copied, at.Rows, api.UnitRows)
	case s.Pass.Number > 1 && s.Pass.Checked == 0:
		s.meter.Begin(at.Step, 0, api.UnitRows)
	default:
		s.meter.Step(at.Step)
	}
}

// conclude stops or restarts the rebuild after an error that a retry cannot overcome.
func (s *step) conclude(ctx context.Context, err error) error {
	if errors.Is(err, errSuperseded) || (err != nil && s.writesHaveResumed()) {
		return nil
	}
	if known, ok := errors.AsType[*web.Error](err); ok && known.Code == "history_too_old" {
		// The leader of a tablet had a catalog without the rebuild, and did not hold the history.
		s.Logger.Warn("rebuild starts again", "table", s.old.Name, "error", err)
		_, err = s.System.Commit(ctx, catalog.AdvanceRebuild{New: s.New, From: s.Pass, Error: err.Error(), Again: true})
	}
	if why, ok := errors.AsType[failure](err); ok {
		_, err = s.System.Commit(ctx, catalog.AdvanceRebuild{New: s.New, From: s.Pass, Error: string(why)})
	}
	return err
}

// writesHaveResumed reports whether a request has ended the pause on which this step relies.
func (s *step) writesHaveResumed() bool {
	r := s.System.Catalog.Snapshot().Rebuild
	return r != nil && r.New == s.New && r.Pass.Writes.Resumed != s.Pass.Writes.Resumed
}

// await polls until lacks returns "", and otherwise returns that as an error.
func await(ctx context.Context, lacks func() string) error {
	for began := time.Now(); ; {
		why := lacks()
		if why == "" {
			return nil
		}
		if time.Since(began) > awaitLimit || !wait.Sleep(ctx, awaitPoll) {
			return errors.New(why)
		}
	}
}

func (s *step) run(ctx context.Context) error {
	err := await(ctx, func() string {
		if view := s.System.Catalog.Snapshot(); view.Rebuild != nil {
			return view.AwaitedWrite()
		}
		return ""
	})
	if err != nil {
		return err
	}
	switch p := s.Pass; {
	case p.Number > 0 && p.Checked == 0:
		return s.finishPass(ctx)
	case p.Cut:
		if err := s.checkCut(ctx); err != nil {
			return err
		}

		// The cut may have taken long. Direct writes would wait for all that they have written since.
		needsPass := !p.AfterCut && !s.hasCaughtUp() && s.old.HasDirectWrites()
		if s.AcceptsWrites && !p.Writes.Paused && !needsPass {
			p.Writes.Paused = true
			return s.advance(ctx, p)
		}
	case p.Number >= passesMax || (p.Number > 0 && s.hasCaughtUp()):
		for _, k := range s.connectors {
			if err := s.replayer.Finish(ctx, k.Name); err != nil {
				return err
			}
		}
		p.Cut = true
		return s.advance(ctx, p)
	}
	return s.beginPass(ctx)
}

// hasCaughtUp reports whether the next pass would have only the changes of a short time.
func (s *step) hasCaughtUp() bool {
	now := max(s.Pass.Checked, catalog.Micros(s.Clocks.Timestamp().UnixMicro()))
	return time.Duration(now-s.Pass.At)*time.Microsecond < shortPass
}

// checkCut returns an error unless the old table has received the last row of its connectors.
func (s *step) checkCut(ctx context.Context) error {
	for _, k := range s.connectors {
		err := await(ctx, func() string {
			if _, complete := s.System.Catalog.Cut(k.Name); !complete {
				return "connector " + k.Name + " has not finished the records before its pause"
			}
			return ""
		})
		if err != nil {
			return err
		}
		// A replay that claims later finds the cut, and sends nothing.
		claims, err := s.Reader.Rows(ctx, schema.ReplaysTable, query.Request{Count: true,
			Where: []string{"replayed is null", "connector = '" + k.Name + "'"}})
		if err != nil {
			return err
		}
		err = s.each(claims.Stream, func(*batch.Batch) error { return failure("dead letters of " + k.Name + " were being replayed") })
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *step) beginPass(ctx context.Context) error {
	// Puts end before the final pass, or already before the first if the rebuild accepts none.
	p := s.Pass
	endsPuts := p.Writes.Paused || (!s.AcceptsWrites && p.Number == 0)
	if endsPuts {
		p.Puts = catalog.PutRows{}
		if err := s.fencePuts(ctx); err != nil {
			return err
		}
	}

	now, rows, byTablet, err := s.count(ctx, s.old)
	if err != nil {
		return err
	}
	if catalog.Micros(now.Timestamp) < p.At { // all tablets sleep, so none corrects this node's clock
		return errors.New("this node's clock is behind the last pass")
	}

	// The ledgers count the puts. Reading them opens the sleeping tablets, which would prolong the pause.
	countsPuts := endsPuts && now.Table.Provenance.Puts != catalog.NeverWritten
	for i := 0; countsPuts && i < len(now.Tablets); i++ {
		if err := s.Reader.CountPuts(ctx, now, now.Tablets[i], &p.Puts); err != nil {
			return err
		}
		s.progress()
	}

	var next catalog.AdvanceRebuild
	final := p.Cut && (p.Writes.Paused || !s.AcceptsWrites)
	next.To = catalog.Pass{Number: p.Number + 1, Since: p.At, At: catalog.Micros(now.Timestamp), Inserting: p.Number == 0,
		First: p.Next, Next: p.Next, Rows: rows, Cut: p.Cut, Final: final, AfterCut: p.Cut && !final, Writes: p.Writes, Puts: p.Puts}
	if p.Number == 0 {
		next.Divide = divide(now.View, byTablet)
	}
	return s.commit(ctx, next)
}

// fencePuts makes the old table reject the puts that were admitted earlier, and are still in flight. A
// tablet that is created or woken later gets the floor from the catalog.
func (s *step) fencePuts(ctx context.Context) error {
	view := s.System.Catalog.Snapshot()
	var awake []catalog.TabletID
	for _, t := range view.Tablets {
		if t.Table == s.Old && t.Asleep == nil {
			awake = append(awake, t.ID)
		}
	}
	return s.writeAll(ctx, awake, func() []byte { return store.FenceEntry(view.PutFloor()) })
}

// advance records the progress in the catalog.
func (s *step) advance(ctx context.Context, to catalog.Pass) error {
	return s.commit(ctx, catalog.AdvanceRebuild{To: to})
}

// commit completes a command with the state that this step knows, and proposes it.
func (s *step) commit(ctx context.Context, c catalog.AdvanceRebuild) error {
	s.reached("rebuild.advance")
	c.New, c.From = s.New, s.Pass
	if _, err := s.System.Commit(ctx, c); err != nil {
		return err
	}
	s.Pass = c.To
	s.progress()
	s.advanced()
	return nil
}

func (s *step) reached(name string) {
	if s.Reached != nil {
		s.Reached(name)
	}
}

// count settles a table now, and counts its rows. rowsOf omits the empty tablets.
func (s *step) count(ctx context.Context, t *catalog.Table) (now *read.Settled, rows int64, rowsOf map[catalog.TabletID]int64, err error) {
	now, err = s.Reader.SettleAll(ctx, t, 0)
	rowsOf = map[catalog.TabletID]int64{}
	for i := 0; err == nil && i < len(now.Tablets); i++ {
		one := &read.Settled{Table: now.Table, Timestamp: now.Timestamp, Tablets: now.Tablets[i : i+1]}
		err = s.scan(ctx, one, query.Request{Count: true}, func(b *batch.Batch) error {
			rowsOf[now.Tablets[i]] += int64(b.Rows)
			rows += int64(b.Rows)
			return nil
		})
	}
	return now, rows, rowsOf, err
}

// scan visits a table's rows in any order.
func (s *step) scan(ctx context.Context, of *read.Settled, q query.Request, visit func(*batch.Batch) error) error {
	plan, err := query.Bind(of.Table.Name, of.Table.Schema, q)
	for i := 0; err == nil && i < len(of.Tablets); i++ {
		var rows query.Stream
		if rows, err = s.Reader.Tablet(ctx, of.Tablets[i], plan, of.Timestamp); err == nil {
			err = s.each(rows, visit)
		}
	}
	return err
}

// each visits the batches that have rows, and closes the stream.
func (s *step) each(rows query.Stream, visit func(*batch.Batch) error) error {
	defer rows.Close()
	s.progress()
	return read.Each(rows, func(b *batch.Batch) error {
		s.progress()
		if b.Rows == 0 {
			return nil
		}
		return visit(b)
	})
}
