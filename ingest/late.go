package ingest

// Records that come after their range was dropped.

import "github.com/twmb/franz-go/pkg/kgo"

// rangeDropped is why a row is refused that came after its range was dropped.
var rangeDropped = refusal{stage: "route", code: "range_dropped", message: "range_dropped: the table no longer keeps rows of this range (retain)"}

// lateRecords are some late records of one chunk.
type lateRecords struct {
	next    int64 // the end of the chunk
	records int
}

// decideLate decides about the rows of c whose range is below the table's floor. Their settings say
// whether they become dead letters, or are only counted.
//
// Below the checkpoint all is decided: such a record was a row before its range was dropped, or was
// late before. An owner that began at an older checkpoint passes on, because a dead letter of a
// record that was a row would be a second trace of it. A range is dropped only when the checkpoints
// are past all of its rows. So the checkpoint must come from a catalog that shows the floor: the
// router has shown it, and the checkpoint is read afterwards.
func (w *worker) decideLate(c *chunk, records []*kgo.Record, late []uint32) {
	if len(late) == 0 {
		return
	}
	decided := w.session.options.Decided(w.source)
	letters := w.versions.Each[w.version].Settings.LateLetters
	for _, row := range late {
		r := records[c.records[row]]
		switch {
		case r.Offset < decided:
		case letters:
			w.counters.letter(&rangeDropped)
			c.deadLetters++
			w.letters.add(r, &rangeDropped)
		default:
			c.late++
			w.letters.skip(r)
		}
	}
}

// countLateLocked counts the late records that the checkpoint has passed. Until then another owner
// may decide about them again, and it would count them, too.
func (o *owner) countLateLocked() {
	left := o.mu.late[:0]
	for _, l := range o.mu.late {
		if l.next <= o.mu.checkpoint {
			o.counters.late.Add(int64(l.records))
		} else {
			left = append(left, l)
		}
	}
	o.mu.late = left
}
