package ingest

// Direct writes: routing their rows and building their entries.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// keepingRowsMax bounds the rows per entry that keep existing values. When applied, each grows to
// the size of the row that it replaces, which the sender does not know.
const keepingRowsMax = 512

// Direct holds the rows of one request, grouped by tablet.
type Direct struct {
	Unplaced []uint32 // rows whose range the table does not accept
	// Rejected has, by row, the offsets.Rejection.Column of the rows that their tablets have rejected.
	Rejected map[uint32]uint32
	// Reported has, by row, what batch.Report.Rows has.
	Reported map[uint32]string
	// Fenced has, in ascending order, the rows that Putter.PutAcrossFences has left when its readmit failed.
	Fenced []uint32

	chunk  *chunk
	sizes  []int32      // by row, in bytes
	clause batch.Clause // of each row, unless it is zero
	key    string       // the encoded key of the only row, if the clause has a condition

	reportedBytes atomic.Int64 // of Reported; any caller that shares an entry with these rows may read it
}

// Qualify gives all rows a clause. With a condition, there must be only one.
func (d *Direct) Qualify(clause batch.Clause) {
	d.clause = clause
	d.Reported = map[uint32]string{}
	for _, row := range d.Unplaced {
		d.Reported[row] = "null"
	}
	if clause.If != "" {
		keys := batch.NewKeys(d.chunk.schema)
		keys.Append(&d.chunk.view, 0, 1)
		d.key = string(keys.At(0))
	}
}

// Keep omits all rows but these, which are in ascending order.
func (d *Direct) Keep(rows []uint32) {
	isOmitted := func(row uint32) bool {
		_, found := slices.BinarySearch(rows, row)
		return !found
	}
	d.Unplaced = slices.DeleteFunc(d.Unplaced, isOmitted)
	for i := range d.chunk.slots {
		s := &d.chunk.slots[i]
		s.rows = slices.DeleteFunc(slices.Clone(s.rows), isOmitted)
	}
}

// addClause adds the clause, if there is one, to a row of an entry. Each entry may return
// batch.ReportedBytesMax, so it stops asking once the request has that much.
func (d *Direct) addClause(e *batch.Write, position int) {
	if clause := d.clause; clause != (batch.Clause{}) && (clause.If != "" || d.reportedBytes.Load() <= batch.ReportedBytesMax) {
		clause.Row = uint32(position)
		e.Clauses = append(e.Clauses, clause)
	}
}

// note records what a report of an entry with one segment says about the row at an offset.
func (d *Direct) note(report *batch.Report, row uint32, offset int64) {
	if text, ok := report.Rows[offset]; ok && d.Reported != nil {
		d.Reported[row] = text
		d.reportedBytes.Add(int64(len(text)))
	}
	if r, ok := report.Rejection(0, offset); ok {
		if d.Rejected == nil {
			d.Rejected = map[uint32]uint32{}
		}
		d.Rejected[row] = r.Column
	}
}

// Place routes rows, which have the layout's columns, to their tablets. It creates missing ranges,
// except for updates and deletes, which would find no row there. It fails only if ctx is done.
func (w *TableWriter) Place(ctx context.Context, table string, l *Layout, rows *batch.Builder, op batch.Op) (*Direct, error) {
	c := &chunk{decoded: &decoded{rows: rows, op: op}, schema: l.Schema}
	c.sealSparse()
	if l.Expiry != nil {
		c.expireAt(l.Expiry, l.Expiry.directTime())
	}
	if l.Expiry != nil && op == batch.Merge {
		c.expireByOwnTimes(l.Expiry)
	}
	router := w.Router
	if op == batch.Update || op == batch.Delete {
		router = noNewRanges{router}
	}
	left, err := c.route(ctx, router, table, l)
	return &Direct{Unplaced: append(left.rejected, left.late...), chunk: c, sizes: c.view.StoredRowBytes()}, err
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
		segment := offsets.Segment{Source: source, Start: first, Range: offsets.Range{Next: first}}
		for rows := s.rows; len(rows) > 0; {
			// A ledger rejects a hole, so each segment starts where the previous one ended, and also
			// covers the offsets of the rows for other tablets.
			n := w.entryRows(d, rows)
			segment.First, segment.Next = segment.Next, first+int64(rows[n-1])+1
			segments := []offsets.Segment{segment}
			answer, err := w.answerOf(ctx, s.tablet, d.chunk, rows[:n], func(e *batch.Write, r uint32) {
				d.addClause(e, len(e.Delta))
				e.Segments = segments
				e.Segment = append(e.Segment, 0)
				e.Delta = append(e.Delta, uint32(first+int64(r)-segment.First))
			})
			if errors.Is(err, ErrTabletGone) && d.clause.If == "" {
				return nil // its range was dropped meanwhile, and would have taken these rows with it
			}
			if err != nil {
				return err
			}

			// The tablets are written concurrently, and share the sum and the reports in d.
			mu.Lock()
			sum.Timestamp = max(sum.Timestamp, answer.Timestamp)
			sum.Rows += answer.Rows
			sum.Seen += answer.Seen
			for i := 0; i < n && answer.Report != nil; i++ {
				d.note(answer.Report, rows[i], first+int64(rows[i]))
			}
			mu.Unlock()
			rows = rows[n:]
		}
		return nil
	})
	return sum, err
}

// entryRows returns how many of the rows fit in the next entry, at least one.
func (w *TableWriter) entryRows(d *Direct, rows []uint32) (n int) {
	most := w.rowsMax(d.chunk.op)
	width := 0
	for i := range d.chunk.view.Columns {
		if t := d.chunk.view.Columns[i].Type; t.Layout() == schema.Bytes {
			width += 4
		} else {
			width += t.Width()
		}
	}
	least := int64(width / expansionMax) // a scan gives each null its slot
	for size := int64(0); n < len(rows) && n < most && size < replayEntryBytes; n++ {
		size += max(int64(d.sizes[rows[n]]), least)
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
