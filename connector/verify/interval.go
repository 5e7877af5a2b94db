package verify

// The two instants between which the totals' changes are compared, and the records between them.

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/offsets"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/schema"
)

// historyMargin is the oldest part of a table's history, which is not used. It could be discarded before
// the catalog holds it for the read.
const historyMargin = 20 * time.Second

// interval limits a run to what the tablets have applied between an earlier instant and the snapshot.
//
// The times of records cannot say which those are, because a record may wait in Kafka for any time. So
// each tablet reports its own position in each source at both instants (store.Tablet.Positions).
//
// A key never leaves its tablet, so each tablet has its own earlier instant. That is the first for which
// it knows its positions, and after which all its records can be read again. One instant for all would be
// simpler, but a single tablet that was just moved or woken would then leave nothing to compare.
type interval struct {
	oldest  int64             // no earlier instant can be read
	wanted  int64             // the earlier instant of the tablets that need no other
	until   int64             // the snapshot
	window  *window           // of the first run, or nil
	view    *catalog.Snapshot // as of until
	tablets map[catalog.TabletID]*tabletInterval

	positions func(ctx context.Context, id catalog.TabletID, at int64) (all []store.Position, horizon int64, _ error)
	// rows visits the rows that were written after a time. With earlier, it visits the rows of that time
	// that have since been replaced or deleted. With count, the batches have no columns.
	rows func(ctx context.Context, id catalog.TabletID, since int64, earlier, count bool, visit func(*batch.Batch) error) error
}

// tabletInterval is one tablet's part of an interval.
type tabletInterval struct {
	since      int64
	first, end positions // at since, and at the snapshot
}

// positions says which records a tablet had at an instant. Its sources include their runs.
type positions struct {
	of      map[offsets.Source]store.Position
	expired bool // the instant has left the tablet's history
}

// exact reports whether each record was certainly applied, or certainly not.
func (p positions) exact() bool {
	for _, at := range p.of {
		if at.LaterFrom < at.NothingFrom {
			return false
		}
	}
	return true
}

// hasDirectWritesOf reports whether the tablet had all direct writes that it may have had at a later instant.
func (p positions) hasDirectWritesOf(later positions) bool {
	for s, at := range later.of {
		if isDirect(s) && p.hadBelow(s) < at.NothingFrom {
			return false
		}
	}
	return true
}

// hadBelow returns the offset below which the tablet certainly had its records of a source.
func (p positions) hadBelow(s offsets.Source) int64 {
	return min(p.of[s].LaterFrom, p.of[s].NothingFrom)
}

// between returns the offsets in which the tablet may have applied records of a source in its interval.
func (t *tabletInterval) between(s offsets.Source) offsets.Range {
	return offsets.Range{First: t.first.of[s].LaterFrom, Next: t.end.of[s].NothingFrom}
}

// oldestInstant returns the first instant at which a table can safely be read.
func oldestInstant(t *catalog.Table, until int64) int64 {
	kept := until - (max(t.History, schema.HistoryMin) - historyMargin).Microseconds()
	return min(until, max(kept, int64(t.Created), int64(t.Forgotten)+1))
}

func roundUp(at int64, grain time.Duration) int64 {
	return (at + grain.Microseconds() - 1) / grain.Microseconds() * grain.Microseconds()
}

func isDirect(s offsets.Source) bool { return strings.HasPrefix(s.Connector, offsets.WriterPrefix) }

func (v *interval) inRun(s offsets.Source) offsets.Source { return s.InRun(v.view.RunOf(s.Connector)) }

func (v *interval) positionsAt(ctx context.Context, id catalog.TabletID, at int64) (positions, error) {
	all, horizon, err := v.positions(ctx, id, at)
	p := positions{of: map[offsets.Source]store.Position{}, expired: at < horizon}
	for _, one := range all {
		p.of[one.Source] = one
	}
	return p, err
}

// chooseInstants finds the earlier instant of each tablet that may have changed.
func (r *Run) chooseInstants(ctx context.Context) error {
	v := r.interval
	for i := range r.o.Table.Partitions {
		p := &r.o.Table.Partitions[i]
		if r.isDropped(p) {
			continue
		}
		for _, id := range p.Tablets {
			if t, ok := v.view.Tablet(id); ok && t.Asleep != nil && int64(t.Asleep.Last) <= v.wanted {
				continue
			}
			t, err := r.chooseInstant(ctx, id)
			if err != nil {
				return fmt.Errorf("verify: table %s: positions of tablet %d: %w", r.o.Table.Name, id, err)
			}
			v.tablets[id] = t
		}
	}
	return nil
}

// instantSearch finds the earlier instant of one tablet.
type instantSearch struct {
	run    *Run
	tablet catalog.TabletID
	best   *tabletInterval // the last one that was accepted
	err    error           // the first failure, after which nothing is accepted
}

// try accepts an instant if the records after it can be read again, and its positions meet a condition.
func (s *instantSearch) try(ctx context.Context, at int64, suits func(positions) bool) (accepted bool) {
	if s.err != nil {
		return false
	}
	t := &tabletInterval{since: at, end: s.best.end}
	t.first, s.err = s.run.interval.positionsAt(ctx, s.tablet, at)
	if s.err != nil || !s.run.canReread(t) || !suits(t.first) {
		return false
	}
	s.best = t
	return true
}

func (r *Run) chooseInstant(ctx context.Context, id catalog.TabletID) (*tabletInterval, error) {
	v := r.interval
	end, err := v.positionsAt(ctx, id, v.until)
	s := instantSearch{run: r, tablet: id, best: &tabletInterval{since: v.until, first: end, end: end}, err: err}
	always := func(positions) bool { return true }
	if !s.try(ctx, v.wanted, always) {
		second := time.Second.Microseconds()
		for low, high := v.wanted/second, roundUp(v.until, time.Second)/second; high-low > 1; {
			if middle := (low + high) / 2; s.try(ctx, middle*second, always) {
				high = middle
			} else {
				low = middle
			}
		}
	}
	s.round(ctx)
	return s.best, s.err
}

// round moves to a nearby instant at which the positions are exact (store.Grain). An earlier one is better,
// unless it adds direct writes, which the user may have wanted to leave out.
func (s *instantSearch) round(ctx context.Context) {
	v, found := s.run.interval, s.best
	addsNoWrites := func(p positions) bool { return p.exact() && p.hasDirectWritesOf(found.first) }
	for _, grain := range []time.Duration{time.Second, time.Minute, time.Hour} {
		later := roundUp(found.since, grain)
		if !s.best.first.exact() {
			s.try(ctx, max(later-grain.Microseconds(), v.oldest), addsNoWrites)
		}
		if later < v.until && !s.best.first.exact() {
			s.try(ctx, later, positions.exact)
		}
	}
}

// canReread reports whether all records of a tablet's interval are known, and can be read again.
func (r *Run) canReread(t *tabletInterval) bool {
	for id, at := range t.first.of {
		between := t.between(id)
		if between.Empty() {
			continue
		}
		if at.LaterFrom == 0 && at.NothingFrom > 0 { // the replica was opened later
			return false
		}
		if isDirect(id) {
			continue
		}
		i, known := r.index[id.Plain()]
		if !known || id != r.interval.inRun(id.Plain()) {
			return false
		}
		if s := &r.sources[i]; s.unknown != "" || between.First < s.wanted.First {
			return false
		}
	}
	return !t.first.expired
}

// narrowToInterval makes the run forget what precedes the interval: the records, those that Kafka has
// deleted, and the direct writes.
func (r *Run) narrowToInterval(context.Context) error {
	r.countEnded() // the overflows of ended runs have other offsets in digests
	for i := range r.sources {
		s, e := &r.sources[i], &r.evidence[i]
		e.lost, e.unknown = false, false
		s.Applied = map[catalog.TabletID]int64{}
		for id, t := range r.interval.tablets {
			s.Applied[id] = t.end.hadBelow(r.interval.inRun(s.Source.Source))
		}
	}
	for _, reader := range r.readers {
		for i, f := range reader.Sources() {
			first := r.interval.firstOffset(f.Source, f.Found)
			reader.StartAt(i, first)
			r.total += f.Found.Next - first
		}
	}
	r.countDirectWrites()
	return nil
}

// firstOffset returns where to start reading a source, of which Kafka has the offsets in found.
func (v *interval) firstOffset(s offsets.Source, found offsets.Range) int64 {
	applied, had := int64(math.MaxInt64), int64(0)
	for _, t := range v.tablets {
		if between := t.between(v.inRun(s)); !between.Empty() {
			applied = min(applied, between.First)
		}
		had = max(had, t.first.of[v.inRun(s)].NothingFrom)
	}
	if had > 0 { // a record may have been lost before the first that was applied
		applied = min(applied, max(had, v.window.inside(s, found).First))
	}
	return min(max(applied, found.First), found.Next)
}

// countDirectWrites counts the directly written rows that may be in the interval. All deletes count,
// because those by condition are in no ledger.
func (r *Run) countDirectWrites() {
	r.written, r.deleted = 0, 0
	active := map[offsets.Source]bool{}
	for _, t := range r.interval.tablets {
		for s := range t.end.of {
			if t.between(s).Empty() {
				continue
			}
			active[s] = true
			if s.OfPuts() { // they explain the same differences, whatever their operation
				r.written += (t.end.of[s].NothingFrom - t.first.hadBelow(s)) % offsets.PutEpoch
			}
		}
	}
	for _, w := range r.o.Writers {
		r.deleted += w.Deleted
		if active[w.Source()] {
			r.written += w.Written
		}
	}
}

// changedTablets lists the tablets whose interval is not empty.
func (r *Run) changedTablets() []catalog.TabletID {
	return slices.DeleteFunc(read.AllTablets(r.o.Table), func(id catalog.TabletID) bool {
		t := r.interval.tablets[id]
		return t == nil || t.since >= r.interval.until
	})
}

// placeInInterval reports whether a record, which is a row of b, may have been applied in the interval.
// If that is not certain, it marks the digest as open.
func (r *Run) placeInInterval(d *digest, b *batch.Batch, row int) bool {
	p, _ := r.rangeOf(b, row)
	if p == nil {
		return false
	}
	t := r.interval.tablets[p.Tablets[r.bucketOf(row, p)]]
	if t == nil || t.since >= r.interval.until {
		return false
	}
	s := &r.sources[d.source]
	id := r.interval.inRun(s.Source.Source)
	_, offset := splitOffset(d.offset)
	if offset < t.first.hadBelow(id) || offset >= max(t.end.of[id].NothingFrom, s.CompleteBelow) {
		return false
	}
	d.open = d.open || offset < t.first.of[id].NothingFrom
	return true
}
