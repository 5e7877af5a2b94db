package offsets

// The Ledger, which tracks the offsets that a tablet has applied and rejects gaps, and the map of
// positions that it shares with checkpoints.

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"nyala/offsets/assert"
)

// Ledger maps each source to the next offset that a tablet will apply. It changes only while an
// entry is applied. It is saved in the same manifest record as the rows that it covers, and is part
// of every copy of the tablet.
//
// Invariant: every record that belongs to the tablet and is below max(ledger position, checkpoint)
// is in the tablet exactly once. Check prevents gaps, and discarding the rows below Next prevents
// duplicates. Simpler designs lose or duplicate rows: a set of entry ids fails because a resend may
// be batched differently, and trusting the sender's order fails because a lost entry leaves a gap.
// Once gaps are rejected, owner leases or epochs add nothing.
//
// The zero value is an empty ledger. Not safe for concurrent use.
type Ledger struct {
	next     positions
	floors   map[string]uint32      // by connector: the oldest settings version that the tablet accepts
	rejected map[Source][]Rejection // in ascending order; no list is empty
}

// HoleError reports a segment that would leave a gap, because it starts above everything that the
// tablet is known to have. Its entry must have no effect. The sender resends from the tablet's
// position.
type HoleError struct {
	Segment Segment
	Ledger  int64 // the tablet's position in the source
}

func (e *HoleError) Error() string {
	return fmt.Sprintf("offsets: source %s: segment %s with start %d leaves a hole: want first at or below %d (ledger %d)",
		e.Segment.Source, e.Segment.Range, e.Segment.Start, max(e.Ledger, e.Segment.Start), e.Ledger)
}

// Next returns the position of s, or 0 if s is unknown. Rows at or above it are new, and rows below
// it are duplicates.
func (l *Ledger) Next(s Source) int64 { return l.next[s] }

// Check rejects a segment that has an old settings version (*StaleError), would leave a gap
// (*HoleError), or is invalid (ErrMalformed). A rejection is never an acknowledgement, regardless
// of the ledger's position. A duplicate of puts passes the floor, so that a rejection tells their
// sender that no attempt was applied.
func (l *Ledger) Check(seg Segment) error {
	if err := seg.validate(); err != nil {
		return err
	}
	if want := l.floors[seg.Source.Plain().Connector]; seg.Settings < want && !(seg.Source.OfPuts() && seg.Next <= l.next[seg.Source]) {
		return &StaleError{Segment: seg, Want: want}
	}
	if next := l.next[seg.Source]; seg.First > max(next, seg.Start) {
		return &HoleError{Segment: seg, Ledger: next}
	}
	return nil
}

// Advance raises the position of the segment's source to seg.Next. It never lowers it, because a
// duplicate of an old segment may arrive at any time. The caller must have checked the segment
// against this ledger, and must discard the rows below the old position.
func (l *Ledger) Advance(seg Segment) {
	if assert.Invariants {
		err := l.Check(seg)
		assert.That(err == nil, "offsets: advance of an unchecked segment: %v", err)
	}
	if l.next == nil {
		l.next = positions{}
	}
	l.next.raise(seg.Source, seg.Next)
	l.dropRecorded(seg)
}

// Clone returns an independent copy.
func (l *Ledger) Clone() *Ledger {
	return &Ledger{next: maps.Clone(l.next), floors: maps.Clone(l.floors), rejected: l.cloneRejections()}
}

// Len returns the number of known sources.
func (l *Ledger) Len() int { return len(l.next) }

// All iterates over the positions in Source.Compare order. The ledger must not change during the
// iteration.
func (l *Ledger) All() iter.Seq2[Source, int64] { return l.next.all() }

// AppendTo appends the canonical encoding of the ledger to b.
func (l *Ledger) AppendTo(b []byte) []byte {
	return l.appendRejections(appendFloors(appendPositions(b, kindLedger, l.next), l.Floors()))
}

// ParseLedger decodes the output of AppendTo, which must fill b. Errors wrap ErrMalformed.
func ParseLedger(b []byte) (*Ledger, error) {
	next, rest, err := parsePositions(b, kindLedger)
	if err != nil {
		return nil, err
	}
	floors, rest, err := parseFloors(rest)
	if err != nil {
		return nil, err
	}
	l := &Ledger{next: next, floors: floors}
	if err := l.parseRejections(rest); err != nil {
		return nil, err
	}
	return l, nil
}

// positions maps each source to its next offset. It is a map rather than a sorted list because
// every applied entry looks up and raises a few sources, while iteration is rare. Iteration is
// sorted, so map order is never observable.
type positions map[Source]int64

// raise advances the position of s to at least next and returns it. p must not be nil.
func (p positions) raise(s Source, next int64) int64 {
	v, ok := p[s]
	if !ok || next > v {
		p[s] = next
		return next
	}
	return v
}

func (p positions) all() iter.Seq2[Source, int64] {
	return func(yield func(Source, int64) bool) {
		for _, s := range slices.SortedFunc(maps.Keys(p), Source.Compare) {
			if !yield(s, p[s]) {
				return
			}
		}
	}
}
