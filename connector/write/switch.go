package write

// Requests that meet the switch from a rebuilt table to its copy (catalog.WritePause).

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/store/schema"
)

const (
	// resumeAfter is how long a request waits for a pause before it tries to end it.
	resumeAfter = 3 * time.Second
	// holdLimit is when a request that has written nothing stops waiting. It is below the clients'
	// timeout, so that they learn that they may send it again.
	holdLimit = 10 * time.Second
	holdPoll  = 100 * time.Millisecond
)

// errSwitching ends an attempt whose table has paused its writes or was replaced. The request then
// starts again.
var errSwitching = errors.New("the table is switching to its rebuilt copy")

// isSwitching reports whether a table has paused its writes, or has been replaced by its copy.
func isSwitching(view *catalog.Snapshot, was *catalog.Table) bool {
	return view.PausesWrites(was.ID) || successorOf(view, was) != nil
}

// successorOf returns the table that has replaced another through rebuilds, or nil.
func successorOf(view *catalog.Snapshot, was *catalog.Table) *catalog.Table {
	if t, ok := view.Table(was.Name); ok && t.ID != was.ID && t.Origin() == was.Origin() {
		return t
	}
	return nil
}

// wasReplaced reports whether an attempt has lost its layout, because a copy has replaced its table.
func (s *Server) wasReplaced(ctx context.Context, w *prepared) bool {
	if w.writer.Router == nil { // it has failed before it needed one
		return false
	}
	if _, err := w.writer.Router.Layout(w.table.Name); err == nil {
		return false
	}
	view, err := s.latest(ctx)
	return err == nil && successorOf(view, w.table) != nil
}

// latest returns this node's view if it follows the catalog, and otherwise the current catalog.
func (s *Server) latest(ctx context.Context) (*catalog.Snapshot, error) {
	if s.View != nil {
		if view := s.View(); view != nil {
			return view, nil
		}
	}
	return s.current(ctx)
}

// writableBasis returns a confirmed view in which the request's table has not paused its writes. A named
// write that has begun does not wait, because the pause waits for it.
//
// The request has no slot meanwhile, or it would hold up those retries, and the writes of other tables.
// client ends when the client has left.
func (s *Server) writableBasis(ctx, client context.Context, q *request) (basis, error) {
	for {
		view, t, err := s.table(ctx, q.table)
		if err != nil {
			return basis{}, err
		}
		_, begun := t.Writer(q.source).Find(q.sequence)
		if begun || !view.PausesWrites(t.ID) {
			return basis{view: view, table: t, confirmed: true}, nil
		}
		if err := s.awaitResumption(ctx, q, view); err != nil {
			return basis{}, err
		}

		// A client that has given up may already have sent a newer row, which this one would replace.
		if client.Err() != nil && q.partial == nil {
			return basis{}, errStillPaused(q)
		}
	}
}

// awaitResumption returns when the pause in a view has ended.
func (s *Server) awaitResumption(ctx context.Context, q *request, view *catalog.Snapshot) (err error) {
	if q.heldSince.IsZero() {
		q.heldSince = time.Now()
	}
	began := time.Now()
	table, pause := view.Rebuild.Old, catalog.ResumeWrites{New: view.Rebuild.New, Resumed: view.Rebuild.Pass.Writes.Resumed}

	for view.PausesWrites(table) && view.Rebuild.New == pause.New && view.Rebuild.Pass.Writes.Resumed == pause.Resumed {
		if ctx.Err() != nil || (q.partial == nil && time.Since(q.heldSince) >= holdLimit) {
			return errStillPaused(q)
		}

		// One request at a time proposes the end of the pause. After a failure, the next round tries again.
		isOverdue := time.Since(began) >= resumeAfter && view.Rebuild.Pass.Writes.MayResume()
		if isOverdue && s.resuming.CompareAndSwap(false, true) {
			_, _ = s.Propose(ctx, pause)
			s.resuming.Store(false)
		}

		view.AwaitChange(ctx, holdPoll)
		if view, err = s.latest(ctx); err != nil {
			return err
		}
	}
	return nil
}

func errStillPaused(q *request) error {
	return web.Errorf(http.StatusServiceUnavailable, "busy", "table %s has paused its writes for the end of its rebuild: "+
		"send the request again, or run nyala table cancel-rebuild %[1]s", q.table)
}

// partialPut is a put of which some tablets have applied their rows, while others had the fence of a
// pause. The rebuild copies the applied rows, so the next attempt sends only the others.
type partialPut struct {
	columns  *schema.Schema // with which the first rows were decoded
	left     []uint32       // ascending
	answer   ingest.Answer  // the sum for the applied rows
	rejected map[uint32]uint32
	reported map[uint32]string
}

// suspendPut ends an attempt that errSwitching has stopped. applied says whether it has written rows.
func (q *request) suspendPut(w *prepared, answer ingest.Answer, applied bool) (outcome, error) {
	if applied {
		q.partial = &partialPut{columns: w.layout.Schema, left: w.rows.Fenced, answer: q.partial.plus(answer),
			rejected: w.rows.Rejected, reported: w.rows.Reported}
	}
	return outcome{startAgain: true}, errSwitching
}

// plus adds the answers of the earlier attempts, if there are any, to that of the last.
func (p *partialPut) plus(last ingest.Answer) ingest.Answer {
	if p != nil {
		last.Timestamp = max(last.Timestamp, p.answer.Timestamp)
		last.Rows += p.answer.Rows
	}
	return last
}

// continueWith limits rows to those that are left, and gives them the results of the others.
func (p *partialPut) continueWith(rows *ingest.Direct) {
	rows.Keep(p.left)
	rows.Rejected = maps.Clone(p.rejected)
	for row, text := range p.reported {
		if _, isLeft := slices.BinarySearch(p.left, row); !isLeft {
			rows.Reported[row] = text
		}
	}
}

// sameTypes reports whether values that a client has encoded for some columns mean the same in others.
func sameTypes(before, after []schema.Column) bool {
	return !slices.ContainsFunc(after, func(c schema.Column) bool {
		i := slices.IndexFunc(before, func(o schema.Column) bool { return o.Name == c.Name })
		return i >= 0 && (before[i].Type != c.Type || !sameTypes(before[i].Fields, c.Fields))
	})
}

// explainPartial replaces the error of a partial put, which might say that nothing was written.
func explainPartial(err error) error {
	if known, ok := errors.AsType[*web.RowError](err); ok && known.Rejected > 0 { // an overflow, in a put that is complete
		return err
	}
	return web.Errorf(http.StatusServiceUnavailable, "write_unfinished",
		"some rows were written before the table's rebuild paused its writes, and the others may not be: %v", err)
}
