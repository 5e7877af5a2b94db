package ingest

// Direct writes: routing their rows and building their entries.

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"nyala/offsets"
	"nyala/store/batch"
)

// keepingRowsMax bounds the rows per entry that keep existing values. When applied, each grows to
// the size of the row that it replaces, which the sender does not know.
const keepingRowsMax = 512

// Direct holds the rows of one request, grouped by tablet.
type Direct struct {
	Unplaced []uint32 // rows whose range the table does not accept
	chunk    *chunk
}

// Place routes rows, which have the layout's columns, to their tablets. It creates missing ranges,
// except for updates and deletes, which would find no row there. It fails only if ctx is done.
func (w *TableWriter) Place(ctx context.Context, table string, l *Layout, rows *batch.Builder, op batch.Op) (*Direct, error) {
	c := &chunk{decoded: &decoded{rows: rows, op: op}, schema: l.Schema}
	c.seal()
	router := w.Router
	if op == batch.Update || op == batch.Delete {
		router = noNewRanges{router}
	}
	left, err := c.route(ctx, router, table, l)
	return &Direct{Unplaced: append(left.rejected, left.late...), chunk: c}, err
}

type noNewRanges struct{ Router }

// EnsureRange implements Router.
func (noNewRanges) EnsureRange(context.Context, string, int64) error { return ErrRangeRefused }

// Apply writes the rows as a source's records starting at offset first, and sums the answers. All
// offsets of the source below first must be applied. Every sender of these offsets must send the
// same rows; the ledgers then apply each row once.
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
				return nil // its range was dropped meanwhile, and would have taken these rows with it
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

// entryRows returns how many of the rows fit in the next entry, at least one.
func (w *TableWriter) entryRows(c *chunk, rows []uint32) (n int) {
	most := w.rowsMax(c.op)
	for size := int64(0); n < len(rows) && n < most && size < replayEntryBytes; n++ {
		size += c.view.RowBytes(int(rows[n]))
	}
	return n
}

// rowsMax returns the maximum number of rows in an entry.
func (w *TableWriter) rowsMax(op batch.Op) int {
	most := cmp.Or(w.EntryRows, replayEntryRows)
	if op.KeepsUnknown() {
		return min(most, keepingRowsMax)
	}
	return most
}
