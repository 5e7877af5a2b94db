package ingest

// Records whose rows would overflow a sum, which their tablets reject after they were sent.
//
// The tablet's ledger keeps such a verdict (offsets.Rejection), and reports it again to a new owner. So
// a record is counted or is a dead letter, and never both or neither:
//
//  1. The dead letter is applied before the owner's next segment for that tablet, which makes the
//     ledger forget the verdict, and before the chunk is decided.
//  2. A new owner rejects the records that have such dead letters again. After a recovery, the tablet
//     may have lost its verdict, and decide otherwise.

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/convert"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Overflow is the code of such a dead letter.
const Overflow = "overflow"

// overflowedBefore is the rejection of such a record when it is read again.
var overflowedBefore = convert.Rejection{Stage: "route", Code: Overflow,
	Message: Overflow + ": a sum did not fit its column when the record was first read"}

// ExplainOverflow describes the overflow of the sum with this id.
func ExplainOverflow(s *schema.Schema, column uint32) string {
	c := s.ByID(schema.ColumnID(column))
	if c == nil {
		return "the sum did not fit a column that has been dropped since"
	}
	return fmt.Sprintf("column %s: the sum would not fit its type, %s", c.Name, c.Type)
}

// mayOverflow reports whether the current settings add to a sum.
func (w *worker) mayOverflow() bool {
	return w.converter.Options().Op == batch.Merge && w.schema.SumColumn() != nil
}

// recallOverflows implements the second rule, once per owner. It fails as await does.
func (w *worker) recallOverflows(offset int64) error {
	o := w.session.options
	if w.overflowed != nil || !w.mayOverflow() {
		return nil
	}
	read := func(ctx context.Context) error {
		set := offsetSet{}
		if err := o.Host.Overflows(ctx, w.source, offsets.Range{First: offset, Next: math.MaxInt64}, set.add); err != nil {
			return fmt.Errorf("cannot read the partition's dead letters: %w", err)
		}
		w.overflowed = set
		return nil
	}
	return w.await(&convert.Rejection{Message: "waits to read its dead letters", Await: read}, offset)
}

// writeOverflows implements the first rule for an applied entry. owners has the owner of each segment.
// One whose dead letters were not written restarts.
func (q *tabletQueue) writeOverflows(pieces []piece, owners []*owner, report *batch.Report) {
	var sent []*chunk
	for _, p := range pieces {
		if letters := p.chunk.sendOverflows(report.Rejected[slices.Index(owners, p.chunk.owner)]); letters != nil {
			sent = append(sent, letters)
		}
	}
	for _, letters := range sent {
		written := false
		select {
		case <-letters.released:
			written = !letters.abandoned.Load()
		case <-q.sender.ctx.Done():
		}
		if !written {
			letters.owner.rejected("the dead letter of an overflow was not written")
		}
	}
}

// sendOverflows sends the dead letters of the rejected records that are in c. It returns their chunk, or
// nil if there are none.
func (c *chunk) sendOverflows(rejected []offsets.Rejection) *chunk {
	w := deadLetterWriter{owner: c.owner}
	for _, r := range rejected {
		i, found := slices.BinarySearchFunc(c.held, r.Offset, func(r *kgo.Record, at int64) int { return cmp.Compare(r.Offset, at) })
		if found {
			why := overflowedBefore
			why.Message = Overflow + ": " + ExplainOverflow(c.schema, r.Column)
			c.owner.counters.letter(&why)
			w.add(c.held[i], &why)
		}
	}
	letters := w.chunk
	if letters != nil {
		c.owner.unheldOverflow.CompareAndSwap(0, w.earliest)
		c.owner.overflows.Add(1)
		letters.released = make(chan struct{})
		w.send(c)
	}
	return letters
}
