package ingest

// Rows that are written by hand: from their tablets to their entries.

import (
	"context"
	"errors"
	"sync"

	"nyala/offsets"
	"nyala/store/batch"
)

// keepingRowsMax bounds the rows of an entry that keep values. Each grows to the size of the row
// that it replaces when it is applied, and no sender knows that.
const keepingRowsMax = 512

// Direct is the rows of one request, sorted by tablet.
type Direct struct {
	Unplaced []uint32 // rows whose range the table does not take
	chunk    *chunk
}

// Place finds the tablets of rows, which have the layout's columns. It makes the ranges that are
// missing, but not for updates and deletes: there is no row for them. It fails only if ctx is done.
func (w *TableWriter) Place(ctx context.Context, table string, l *Layout, rows *batch.Builder, op batch.Op) (*Direct, error) {
	c := &chunk{decoded: &decoded{rows: rows, op: op}, schema: l.Schema}
	c.seal()
	router := w.Router
	if op == batch.Update || op == batch.Delete {
		router = noNewRanges{router}
	}
	left, err := c.route(ctx, router, table, l)
	return &Direct{Unplaced: append(left.refused, left.late...), chunk: c}, err
}

type noNewRanges struct{ Router }

// EnsureRange implements Router.
func (noNewRanges) EnsureRange(context.Context, string, int64) error { return ErrRangeRefused }

// Apply writes the rows as the records of a source from offset first on, and adds up the answers.
// All of the source below first must be applied. Whoever sends these offsets must send the same
// rows, and then the ledgers take each of them once.
func (w *TableWriter) Apply(ctx context.Context, d *Direct, source offsets.Source, first int64) (sum Answer, err error) {
	var mu sync.Mutex
	err = w.each(ctx, d.chunk, func(ctx context.Context, s *slot) error {
		g := offsets.Segment{Source: source, Start: first, Range: offsets.Range{Next: first}}
		for rows := s.rows; len(rows) > 0; {
			n := w.entryRows(d.chunk, rows)
			g.First, g.Next = g.Next, first+int64(rows[n-1])+1
			segments := []offsets.Segment{g}
			a, err := w.answerOf(ctx, s.tablet, d.chunk, rows[:n], func(e *batch.Write, r uint32) {
				e.Segments, e.Segment, e.Delta = segments, append(e.Segment, 0), append(e.Delta, uint32(first+int64(r)-g.First))
			})
			if errors.Is(err, ErrTabletGone) {
				return nil // its range was dropped meanwhile, as it would have been with these rows
			}
			if err != nil {
				return err
			}
			mu.Lock()
			sum.Timestamp, sum.Rows, sum.Seen = max(sum.Timestamp, a.Timestamp), sum.Rows+a.Rows, sum.Seen+a.Seen
			mu.Unlock()
			rows = rows[n:]
		}
		return nil
	})
	return sum, err
}

// entryRows is how many of the rows the next entry takes, at least one.
func (w *TableWriter) entryRows(c *chunk, rows []uint32) (n int) {
	most := w.EntryRows
	setDefault(&most, replayEntryRows)
	if c.op == batch.Update {
		most = min(most, keepingRowsMax)
	}
	for size := int64(0); n < len(rows) && n < most && size < replayEntryBytes; n++ {
		size += c.view.RowBytes(int(rows[n]))
	}
	return n
}
