package write

// The protocol of a request with a source and a sequence number: begin, apply and finish.

import (
	"context"
	"net/http"

	"nyala/connector/catalog"
	"nyala/connector/web"
	"nyala/store/batch"
)

// writeSourced begins a request in the catalog, unless an earlier attempt has, and completes it.
func (s *Server) writeSourced(ctx context.Context, q *request, w *prepared) (outcome, error) {
	if w.begun {
		return s.applyAndFinish(ctx, q, w, w.table, w.recorded)
	}
	begin := catalog.BeginWrite{Table: w.table.ID, Writer: q.source, Sequence: q.sequence, Sum: q.sum, Rows: w.rowCount(),
		Deletes: q.op == batch.Delete}
	view, err := s.begin(ctx, w.basis, begin)
	if err != nil {
		// No row has been sent. If only the catalog's answer was lost, the next attempt finds that the
		// request has begun.
		return outcome{startAgain: !w.confirmed}, err
	}

	// The catalog rejects the command during a pause, which may have ended by now, and after a swap. Each
	// pause raises PutFloor. Only the old table counts here, because the rows are routed to its tablets.
	_, begun := w.writerIn(view, q.source).Find(q.sequence)
	if !begun && view.PutFloor() != w.view.PutFloor() {
		return outcome{startAgain: true}, errSwitching
	}

	t, recorded, err := q.stateAfter(view, w.table.ID, begin)
	if err != nil {
		return outcome{}, err
	}
	if recorded.Timestamp != 0 { // a concurrent retry has finished the request
		return outcome{Write: recorded, repeated: true}, nil
	}
	return s.applyAndFinish(ctx, q, w, t, recorded)
}

// writerIn returns a writer of the request's table as a later view has it.
func (b basis) writerIn(view *catalog.Snapshot, name string) catalog.Writer {
	if t, ok := view.TableByID(b.table.ID); ok {
		return t.Writer(name)
	}
	return catalog.Writer{}
}

// begin proposes the first step. If the view may be stale, it proposes only once, and the catalog
// rejects the command unless the table's terms, such as its columns, are still those of the view.
func (s *Server) begin(ctx context.Context, on basis, c catalog.BeginWrite) (*catalog.Snapshot, error) {
	if on.confirmed {
		return s.commit(ctx, c)
	}
	c.Terms = on.view.WriteTerms(on.table)
	return s.Propose(ctx, c)
}

// applyAndFinish sends the rows at the offsets that the catalog has assigned, and records the
// response. t and begun come from a view in which the request has begun.
func (s *Server) applyAndFinish(ctx context.Context, q *request, w *prepared, t *catalog.Table, begun catalog.Write) (outcome, error) {
	answer, err := w.writer.Apply(ctx, w.rows, t.Writer(q.source).Source(), begun.First)
	if err != nil {
		return outcome{}, err
	}
	finish := catalog.FinishWrite{Table: t.ID, Writer: q.source, Sequence: q.sequence, Timestamp: catalog.Micros(answer.Timestamp),
		First: begun.First, Rejected: w.body.rejectedBy(w.rows)}
	finish.Ignored = max(begun.Rows-int64(answer.Rows+answer.Seen+len(w.rows.Rejected)), 0)
	view, err := s.commit(ctx, finish)
	if err != nil {
		return outcome{}, err
	}
	if successor := successorOf(view, t); successor != nil { // it has taken over the finished writes
		t = successor
	}
	_, finished, err := q.stateAfter(view, t.ID, finish)
	return outcome{Write: finished, rows: w.rows.Reported}, err
}

// stateAfter returns the table and the request's state in a view that includes the effect of c.
func (q *request) stateAfter(view *catalog.Snapshot, table catalog.TableID, c catalog.Command) (*catalog.Table, catalog.Write, error) {
	t, ok := view.TableByID(table)
	if !ok {
		return nil, catalog.Write{}, web.NoTable(q.table)
	}
	k, begun, err := q.lookUpWrite(t)
	if finish, ok := c.(catalog.FinishWrite); ok && finish.First != 0 && finish.First != k.First {
		return nil, k, web.Errorf(http.StatusConflict, "sequence_cancelled", "source %s no longer has sequence %d, which may be "+
			"partly written: the source was deleted, or the table recovered", q.source, q.sequence)
	}
	if err == nil && k.Timestamp == 0 {
		err = q.checkWritable(view, t, begun)
	}
	if err == nil && (!begun || c.Kind() == catalog.KindFinishWrite && k.Timestamp == 0) {
		err = web.Errorf(http.StatusServiceUnavailable, "busy", "another request of source %s was in progress: send this one again",
			q.source)
	}
	return t, k, err
}

// lookUpWrite finds the request in the catalog. The error says why it cannot be applied.
func (q *request) lookUpWrite(t *catalog.Table) (k catalog.Write, begun bool, err error) {
	w := t.Writer(q.source)
	k, begun = w.Find(q.sequence)
	last, wrote := w.Last()
	conflict := func(code, format string, args ...any) error {
		return web.Errorf(http.StatusConflict, code, "source %s, sequence %d: nothing of this request was written: "+format,
			append([]any{q.source, q.sequence}, args...)...)
	}
	switch {
	case q.dry, q.source == "":
		return catalog.Write{}, false, nil
	case w.Closed:
		err = web.Errorf(http.StatusConflict, "sequence_cancelled", "source %s: a recovery may have lost parts of its requests, and the "+
			"table's sums would count the other parts twice. Check the totals, and send only new rows: under another source, or after "+
			"nyala table delete-source %s '%[1]s'", q.source, t.Name)
	case begun && k.Sum != q.sum:
		err = conflict("sequence_reused", "the number was used with another body, op or option. For new rows, use a number above %d",
			last.Sequence)
	case begun && k.Cancelled:
		err = web.Errorf(http.StatusConflict, "sequence_cancelled", "source %s, sequence %d: the request was cancelled with nyala job "+
			"cancel, and may be partly written. To write its rows again, use a number above %d", q.source, q.sequence, last.Sequence)
	case begun:
		return k, true, nil
	case !wrote && t.FullOfWriters():
		err = conflict("too_many_sources", "the table has its limit of %d sources. Delete one, or write without a source",
			catalog.WritersMax)
	case q.contiguous && q.sequence > positionOf(w):
		err = conflict("sequence_out_of_order", "the source's position is %d, because it was deleted, or its table was replaced or "+
			"recovered. Open a new writer, and replay from there", positionOf(w))
	case !wrote:
		return k, false, nil
	case q.sequence < last.Sequence:
		err = conflict("sequence_out_of_order",
			"the source is at %d, and this number is not among its %d remembered ones. For new rows, use a higher number",
			last.Sequence, len(w.Writes))
	case last.Timestamp == 0:
		err = conflict("sequence_unfinished", "sequence %d is in progress or was interrupted, and may be partly written. Send it again "+
			"first; if its body is lost, cancel it (nyala job list), or continue under another source", last.Sequence)
	}
	return k, begun, err
}
