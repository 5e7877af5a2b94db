package verify

// Records that overflowed a sum. That depended on the stored row, so only their dead letters tell.

import (
	"fmt"
	"math"
	"slices"

	"nyala/ingest"
	"nyala/internal/codes"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// overflows is the set of those records, and what the table's columns say about others.
type overflows struct {
	words      map[recordID]uint64 // a bit for each offset, by the digest's offset divided by 64
	floats     []int               // positions of the sums of floats
	possible   bool                // the table has or had a sum
	droppedSum bool                // the values of that sum are no longer decoded
}

// overflowWordBytes is the memory of an element of overflows.words.
const overflowWordBytes = 40

func newOverflows(s *schema.Schema) overflows {
	o := overflows{words: map[recordID]uint64{}}
	o.droppedSum = slices.ContainsFunc(s.Dropped, func(f schema.Former) bool { return f.Merge == schema.MergeSum })
	o.possible = o.droppedSum || s.SumColumn() != nil
	for i, c := range s.Columns {
		if c.Merge == schema.MergeSum && c.Type.Kind == schema.Float64 {
			o.floats = append(o.floats, i)
		}
	}
	return o
}

// has reports whether the record of a digest, which is a row of b, is known to have overflowed.
func (o *overflows) has(d *digest, b *batch.Batch, row int) bool {
	return d.op == batch.Merge && (o.words[recordID{d.source, d.offset / 64}]&(1<<(d.offset%64)) != 0 ||
		slices.ContainsFunc(o.floats, func(i int) bool { return !finite(b.Columns[i].Value(row).Float) }))
}

// overflowRun reports whether the reason of a dead letter is an overflow, and in which run.
func overflowRun(reason []byte) (run uint32, is bool) {
	code, run := codes.OfDeadLetter(string(reason))
	return run, code == ingest.Overflow
}

// noteOverflow remembers a dead letter if it is an overflow.
func (r *Run) noteOverflow(s offsets.Source, offset int64, reason []byte) error {
	run, is := overflowRun(reason)
	at, known := r.index[s]
	if !is || !known {
		return nil
	}
	for _, ended := range r.o.ended[s.Connector] {
		if ended.Until <= run {
			offset += 1 << runShift
		}
	}
	r.overflows.words[recordID{at, offset / 64}] |= 1 << (offset % 64)
	if int64(len(r.overflows.words))*overflowWordBytes > r.o.MemoryBytes/2 {
		return fmt.Errorf("verify: connector %s has too many overflows to keep in memory: replay and delete its dead letters", s.Connector)
	}
	return nil
}

// mayLackOverflow reports whether it might be unknown if a record had overflowed: its dead letter may
// be in flight, or have been deleted.
func (r *Run) mayLackOverflow(d digest) bool {
	s := &r.sources[d.source]
	_, offset := splitOffset(d.offset)
	return r.overflows.possible && (offset >= s.CompleteBelow || offset < s.erased)
}

// mayOverflow reports whether a sum of a stored row can have overflowed in any order of its records.
func (r *Run) mayOverflow(key [2]uint64) bool {
	if r.totals == nil || r.overflows.droppedSum {
		return true
	}
	for i, c := range r.totals.columns {
		v := &r.totals.tallies[key].values[i]
		reach := max(-v.reach.low, v.reach.high) + math.Abs(approximate(v.stored)) // which includes what Kafka has deleted
		if c.Merge == schema.MergeSum && (!finite(reach) || reach >= c.limit) {
			return true
		}
	}
	return false
}

// sumLimit returns totalColumn.limit. It allows for the rounding of what it is compared with.
func sumLimit(c *schema.Column) float64 {
	const margin = 0.999
	for c.Earlier != nil {
		c = &c.Earlier.Column
	}
	//nyala:allow kinds any other sum is an integer
	switch c.Type.Kind {
	case schema.Float64:
		return margin * math.MaxFloat64
	case schema.Decimal:
		return margin * math.Pow10(int(c.Type.Precision))
	default:
		return math.Ldexp(margin, 8*c.Type.Width()-1)
	}
}
