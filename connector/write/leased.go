package write

// The protocol of a put that starts from its node's view, and relies on the table's lease.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"nyala/connector/catalog"
	"nyala/ingest"
)

// putLeased sends a put, and reads the current catalog at the same time.
//
// The tablets fence a put whose view is stale (catalog.PutLease). The exception is a drop of the
// table or of the range partition: their tablets may still be running, and accept the rows. So the
// put is acknowledged only when the current catalog shows that both still exist.
func (s *Server) putLeased(ctx context.Context, q *request, w *prepared) (outcome, error) {
	var now *catalog.Snapshot
	catalogRead := make(chan error, 1)
	go func() {
		var err error
		now, err = s.current(ctx)
		catalogRead <- err
	}()
	answer, err := s.puts.PutAcrossFences(ctx, &w.writer, w.rows, w.view.PutFloor().Version, func(accepted bool) (uint32, error) {
		if !accepted {
			return 0, ingest.ErrFenced
		}
		// An accepted row proves that the view was current, so the put continues as a confirmed one does.
		return s.epochAfterFence(ctx, w.table)
	})
	catalogErr := <-catalogRead

	mayBeWritten := err == nil || errors.Is(err, ingest.ErrMayBePut)
	dropped := catalogErr == nil && isDropped(now, w.table.ID, w.onlyRange)
	mayBeCopied := dropped && mayBeWritten && rebuiltSince(now, w.view)
	switch {
	case dropped && !mayBeCopied: // any rows that were written are deleted with their tablets
		return outcome{startAgain: true}, errUnconfirmed
	case errors.Is(err, ingest.ErrFenced) && !mayBeWritten:
		return outcome{startAgain: true}, err
	case errors.Is(err, errSwitching) && catalogErr == nil && !dropped:
		return q.suspendPut(w, answer, mayBeWritten)
	case err != nil:
		return outcome{}, err
	case mayBeCopied:
		return outcome{}, fmt.Errorf("%w: the table was dropped, and a rebuild may have copied them before", ingest.ErrMayBePut)
	case catalogErr != nil:
		return outcome{}, fmt.Errorf("%w: %v", ingest.ErrMayBePut, catalogErr)
	}
	return s.outcomeOfPut(w, answer), nil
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
