package write

// The protocol of a put whose view the catalog has confirmed.

import (
	"cmp"
	"context"
	"errors"

	"nyala/connector/catalog"
	"nyala/ingest"
)

// putConfirmed sends a put. If the table's lease ends meanwhile, its tablets fence all puts in
// flight. This put then continues as if it had preceded the change, because its view was current
// during the request.
func (s *Server) putConfirmed(ctx context.Context, q *request, w *prepared) (outcome, error) {
	answer, err := s.puts.PutAcrossFences(ctx, &w.writer, w.rows, w.view.PutFloor().Version, func(bool) (uint32, error) {
		return s.epochAfterFence(ctx, w.table)
	})
	if errors.Is(err, errSwitching) {
		return q.suspendPut(w, answer, errors.Is(err, ingest.ErrMayBePut))
	} else if err != nil {
		return outcome{}, err
	}
	s.requestLease(ctx, w.table)
	return s.outcomeOfPut(w, q.partial.plus(answer)), nil
}

// epochAfterFence returns the epoch with which a put resends the rows that a tablet has fenced. It
// returns errSwitching at the end of a rebuild, and ingest.ErrFenced if the table was dropped, or
// rejects writes for longer.
func (s *Server) epochAfterFence(ctx context.Context, t *catalog.Table) (uint32, error) {
	now, err := s.current(ctx)
	if err != nil {
		return 0, errors.New(err.Error()) // its code would say that nothing was written
	}
	if isSwitching(now, t) {
		return 0, errSwitching
	}
	if _, ok := now.TableByID(t.ID); !ok || now.RejectsWrites(t.ID) != "" {
		return 0, ingest.ErrFenced
	}
	return now.PutFloor().Version, nil
}

// requestLease lets later puts start from their nodes' views. One put at a time waits for it.
func (s *Server) requestLease(ctx context.Context, t *catalog.Table) {
	if s.View == nil || !t.Lease.MayGrant(catalog.Micros(s.Now().UnixMicro())) {
		return
	}
	if !s.leasing.CompareAndSwap(false, true) {
		return
	}
	defer s.leasing.Store(false)
	_, _ = s.Propose(ctx, catalog.SetPutLease{Table: t.ID, State: catalog.LeaseGranted}) // the next put tries again
}

// outcomeOfPut describes a put that all its tablets have answered.
func (s *Server) outcomeOfPut(w *prepared, answer ingest.Answer) outcome {
	written := catalog.Write{
		Rows:      w.rowCount(),
		Timestamp: catalog.Micros(cmp.Or(answer.Timestamp, s.Now().UnixMicro())),
		Ignored:   w.rowCount() - int64(answer.Rows),
		Rejected:  w.body.rejectedBy(w.rows),
	}
	return outcome{Write: written, rows: w.rows.Reported}
}
