package write

// Writes that start from this node's view, which the catalog has not confirmed.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"nyala/connector/catalog"
	"nyala/ingest"
)

// basis is the view with which one attempt decodes and routes a request.
type basis struct {
	view  *catalog.Snapshot
	table *catalog.Table
	// unconfirmed is set while the view may be stale, and the attempt has had no lasting effect. An
	// error then says nothing about the request, which starts again with the current view.
	unconfirmed bool
}

var errUnconfirmed = errors.New("write: the request needs the current catalog")

// localBasis returns this node's view, or nil if a request cannot start from it.
func (s *Server) localBasis(q *request) *basis {
	if s.View == nil || q.dry {
		return nil
	}
	view := s.View()
	if view == nil {
		return nil
	}
	t, err := userTable(view, q.table)
	if err != nil || q.source == "" && t.Lease.State != catalog.LeaseGranted {
		return nil
	}
	writer := t.Writer(q.source)
	if _, repeated := writer.Find(q.sequence); repeated {
		return nil
	}
	if _, wrote := writer.Last(); !wrote && strings.HasPrefix(q.source, temporaryMark) { // see freeAbandoned
		return nil
	}
	return &basis{view, t, true}
}

// onlyRange returns the existing range partition that has all rows, or errUnconfirmed. A stale view
// must create no range, and a drop that it has missed must take all rows or none.
func (b *body) onlyRange(t *catalog.Table) (p catalog.Partition, _ error) {
	r, rows := t.Schema.Range, b.rows.View()
	if rows.Rows == 0 {
		return p, errUnconfirmed
	}
	if r == nil {
		return t.Partitions[0], nil
	}
	values := rows.Find(r.Column, t.Schema.Columns[r.Column].ID)
	p, ok := t.Partition(values.Int(0))
	for row := 1; ok && row < values.Rows; row++ {
		ok = p.Low <= values.Int(row) && values.Int(row) < p.High
	}
	if !ok {
		return p, errUnconfirmed
	}
	return p, nil
}

// putLeased sends a put, and confirms its view at the same time. The lease covers every change but a
// drop of the table or of the range partition in, whose tablets may still be running.
func (s *Server) putLeased(ctx context.Context, on *basis, w *ingest.TableWriter, rows *ingest.Direct, in catalog.Partition) (
	ingest.Answer, error) {
	var now *catalog.Snapshot
	confirmed := make(chan error, 1)
	go func() {
		var err error
		now, err = s.current(ctx)
		confirmed <- err
	}()
	a, err := s.put(ctx, on, w, rows)
	written, failed := err == nil || errors.Is(err, ingest.ErrMayBePut), <-confirmed
	if failed == nil && isDropped(now, on.table.ID, in) {
		if !written || !rebuiltSince(now, on.view) {
			return a, errUnconfirmed
		}
		failed = errors.New("the table was dropped, and a rebuild may have copied them before")
	}
	on.unconfirmed = !written && errors.Is(err, ingest.ErrFenced)
	if err == nil && failed != nil {
		err = fmt.Errorf("%w: %v", ingest.ErrMayBePut, failed)
	}
	return a, err
}

func isDropped(view *catalog.Snapshot, table catalog.TableID, p catalog.Partition) bool {
	t, ok := view.TableByID(table)
	if ok {
		_, ok = t.Partition(p.Low)
	}
	return !ok
}

// rebuiltSince reports whether a rebuild has created a table that an earlier view lacks.
func rebuiltSince(view, earlier *catalog.Snapshot) bool {
	return slices.ContainsFunc(view.Tables, func(t *catalog.Table) bool { return t.ID >= earlier.NextTable && t.Rebuilt.At != 0 })
}

// put sends the rows of a put. The end of a lease fences all puts in flight. One whose view was current
// during the request continues, as if it had preceded the change. Any accepted row proves that.
func (s *Server) put(ctx context.Context, on *basis, w *ingest.TableWriter, rows *ingest.Direct) (ingest.Answer, error) {
	return s.puts.PutAcrossFences(ctx, w, rows, on.view.PutFloor().Version, func(accepted bool) (uint32, error) {
		if on.unconfirmed && !accepted {
			return 0, ingest.ErrFenced
		}
		now, err := s.current(ctx)
		if err != nil {
			return 0, errors.New(err.Error()) // its code would say that nothing was written
		}
		if t, ok := now.TableByID(on.table.ID); !ok || now.RejectsWrites(t.ID) != "" {
			return 0, ingest.ErrFenced
		}
		return now.PutFloor().Version, nil
	})
}

// requestLease lets later puts start from their nodes' views. One put at a time waits for it.
func (s *Server) requestLease(ctx context.Context, on *basis) {
	if s.View == nil || !on.table.Lease.MayGrant(catalog.Micros(s.Now().UnixMicro())) {
		return
	}
	if !s.leasing.CompareAndSwap(false, true) {
		return
	}
	defer s.leasing.Store(false)
	_, _ = s.Propose(ctx, catalog.SetPutLease{Table: on.table.ID, State: catalog.LeaseGranted}) // the next put tries again
}

// begin commits the BeginWrite of a request. The catalog accepts that of an unconfirmed view only if
// the view's terms are current.
func (s *Server) begin(ctx context.Context, q *request, on *basis, c catalog.BeginWrite) (*catalog.Table, catalog.Write, error) {
	if !on.unconfirmed {
		return s.note(ctx, q, c.Table, c)
	}
	c.Terms = on.view.WriteTerms(on.table)
	view, err := s.Propose(ctx, c)
	if err != nil {
		return nil, catalog.Write{}, err
	}
	on.unconfirmed = false
	return q.stateAfter(view, c.Table, c)
}
