package store

// Applies log entries, deterministically and in memory.

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
	"unsafe"

	"nyala/offsets"
	"nyala/offsets/assert"
	"nyala/store/batch"
	"nyala/store/rowset"
)

// scratch holds buffers that Apply reuses.
type scratch struct {
	keys   batch.Keys // of the entry, if the MemRowSet is keyless
	hashes []uint64   // by key; empty until hash is called
	older  []storedRow
	newest []uint32 // by key; empty until findNewest is called
	order  []uint32 // positions of the keys in ascending order; empty until within is called
	wanted []uint32
	sorter batch.Sorter
	lists  []*deletionList
	sum    uint64 // keeps the compiler from eliminating loads that only prefetch
	floors []int64
	hits   []rowset.Hit
	found  []bool    // by key: older or the active MemRowSet holds its newest version
	skip   []bool    // by key: no lookup is needed in the current rowset; filled by mayHave
	ranges keyRanges // ranges of the entry's keys
	cells  *cellColumns

	ignored  []byte // Result.Ignored
	versions versionCheck
	verdicts verdicts
	deletes  deleteRecord // of the current entry
}

// storedRow identifies a row outside the active MemRowSet. The zero value means no row.
type storedRow struct {
	frozen *frozenRowSet
	disk   *diskRowSet
	row    uint32
}

// Stamp sets the timestamp of an entry that this node is about to propose. The leader calls it in
// log order. Data that is not a tablet entry is left unchanged.
func (t *Tablet) Stamp(data []byte) {
	if len(data) < batch.HeaderSize {
		return
	}
	now := t.manager.options.Now().UnixMicro()
	if batch.Kind(data[4]) == batch.KindAdvance {
		now = 0 // advance only to the requested time, so all tablets of a read reach the same one
	}
	if semantics := t.semanticsOf(batch.Kind(data[4])); semantics != batch.FirstSemantics {
		batch.SetSemantics(data, semantics)
	}
	now = max(now, t.LastTimestamp()+1)
	for {
		last := t.stamped.Load()
		if stamp := max(now, last+1); t.stamped.CompareAndSwap(last, stamp) {
			batch.Stamp(data, stamp)
			return
		}
	}
}

// semanticsOf returns the newest semantics that all nodes have for a kind of entry.
func (t *Tablet) semanticsOf(kind batch.Kind) batch.Semantics {
	switch o := &t.manager.options; {
	case kind != batch.KindWrite && kind != batch.KindErase, !o.SecondSemantics():
		return batch.FirstSemantics
	case o.ThirdSemantics() && o.FourthSemantics():
		return batch.FourthSemantics
	case o.ThirdSemantics():
		return batch.ThirdSemantics
	case kind == batch.KindWrite:
		return batch.SecondSemantics
	}
	return batch.FirstSemantics
}

// Apply applies committed entries in order and returns an encoded Result for each. The results
// depend only on the state and the entries. Apply performs no I/O, except to read the keys,
// deletions, versions and values of stored rows that are not in the cache, and to spill large values.
func (t *Tablet) Apply(entries []Entry) [][]byte {
	results := make([][]byte, len(entries))
	buf := make([]byte, 0, len(entries)*resultBytes)
	t.lockTurn()
	before := t.mu.usage()
	freezes, commits := false, false
	for i, e := range entries {
		frozen, waiting := len(t.mu.frozen), len(t.mu.waiting)
		r := t.apply(e)
		if reserved := t.endEntry(); reserved > 0 { // the next entry must see what is left
			used := t.mu.usage()
			t.manager.budget.add(used.minus(before).minus(usage{rows: reserved}))
			before = used
		}
		at := len(buf)
		buf = r.Append(buf)
		results[i] = buf[at:len(buf):len(buf)]
		freezes, commits = freezes || len(t.mu.frozen) != frozen, commits || len(t.mu.waiting) != waiting
	}
	if t.readers.Load() > 0 {
		t.mu.Lock()
		t.notifyLocked()
		t.mu.Unlock()
	}
	used := t.mu.usage()
	wake := freezes || commits || t.mu.mem.full()
	t.unlockTurn()
	t.manager.budget.add(used.minus(before))
	if freezes {
		t.manager.reached(FreezeApplied)
	}
	if commits {
		t.manager.reached(CommitApplied)
		t.cancelProposal()
	}
	if wake {
		t.wake()
	}
	return results
}

func (t *Tablet) apply(e Entry) Result {
	s := &t.mu.state
	r := Result{Index: e.Index, Outcome: Applied}
	if s.failed != nil {
		r.Outcome = Failed
		return r
	}
	assert.That(e.Index > s.applied, "store: tablet %d: apply of entry %d at or below %d", t.spec.ID, e.Index, s.applied)
	t.skipReserved(e.Term)
	t.scratch.deletes = deleteRecord{}
	if e.Membership {
		t.mu.Lock()
		s.members, s.membersAt, s.applied, s.term = e.Data, e.Index, e.Index, e.Term
		t.mu.Unlock()
		r.Timestamp = s.last
		return r
	}
	data := aligned(e.Data)
	if len(data) >= batch.HeaderSize && batch.Kind(data[4]) == batch.KindWrite {
		return t.applyEntry(e, data, r)
	}
	h, body, err := batch.Open(data)
	if err != nil {
		return t.fail(r, err)
	}
	if h.Kind == batch.KindErase {
		return t.applyErase(e, h, body, r)
	}
	if h.Kind == batch.KindDrop {
		return t.applyDrop(e, h, body, r)
	}
	var fresh *memRowSet
	if h.Kind == batch.KindFreeze {
		fresh = t.manager.nextMemRowSet(s.schema, int(s.mem.rows))
		fresh.flushAt = t.nextFlush(s.mem)
		t.scratch.keys = batch.Keys{} // it refers to the last entry
		if s.mem.read.Load() {
			fresh.counters = nil
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	r.Timestamp = max(h.Timestamp, s.last+1)
	s.applied, s.term = e.Index, e.Term
	switch h.Kind {
	case batch.KindFreeze:
		r = t.freezeLocked(body, fresh, r)
	case batch.KindCommit:
		r = t.commitLocked(body, r)
	case batch.KindCompact:
		r = t.compactLocked(body, r)
	case batch.KindAdvance:
		r = t.advanceLocked(body, r)
	case batch.KindFence:
		r = t.fenceLocked(body, r)
	case batch.KindSchema:
		r = t.schemaLocked(body, r)
	case batch.KindClose:
		r = t.closeLocked(body, r)
	case batch.KindOpen:
		r = t.openLocked(body, r)
	case batch.KindOffload:
		r = t.offloadLocked(body, r)
	default:
		r.Outcome = Malformed
	}
	s.last = r.Timestamp
	return r
}

// fail stops the tablet. This replica's memory or input no longer matches the log, so it must not
// serve reads. The other replicas are unaffected.
func (t *Tablet) fail(r Result, err error) Result {
	if !errors.Is(err, errStoppedWaiting) {
		assert.That(!errors.Is(err, ErrColdUnavailable), "store: tablet %d: a step of Apply lacks untilRead: %v", t.spec.ID, err)
		t.log.Error("tablet failed", "index", r.Index, "error", err)
	}
	t.mu.Lock()
	t.mu.failed = fmt.Errorf("store: tablet %d: entry %d: %w", t.spec.ID, r.Index, err)
	t.notifyLocked()
	t.mu.Unlock()
	t.reportFailure()
	r.Outcome = Failed
	return r
}

func (t *Tablet) reportFailure() {
	if t.manager.options.Failed != nil {
		t.manager.options.Failed(t.spec.ID)
	}
}

// aligned returns data at an 8-byte aligned address, as column views require.
func aligned(data []byte) []byte {
	if uintptr(unsafe.Pointer(unsafe.SliceData(data)))&7 == 0 {
		return data
	}
	return append(make([]byte, 0, len(data)+8), data...)
}

func (t *Tablet) advanceLocked(body []byte, r Result) Result {
	to, until, err := parseAdvance(body)
	if err != nil {
		r.Outcome = Malformed
		return r
	}
	if until != 0 {
		t.mu.reserved.Extend(t.mu.term, until)
	}
	r.Timestamp = max(r.Timestamp, to)
	return r
}

// fenceLocked makes the ledger reject a connector's entries with older settings versions.
func (t *Tablet) fenceLocked(body []byte, r Result) Result {
	f, forget, err := parseFence(body)
	if err != nil {
		r.Outcome = Malformed
		return r
	}
	if forget {
		t.mu.ledger.Forget(f)
	}
	t.mu.ledger.RaiseFloor(f)
	return r
}

// schemaLocked changes the columns.
func (t *Tablet) schemaLocked(body []byte, r Result) Result {
	s := &t.mu.state
	next, err := parseSchema(body)
	switch {
	case err == nil && next.Version <= s.schema.Version && s.schema.At(next.Version).Equal(next):
		// The command is a duplicate.
	case err != nil || next.Follows(s.schema) != nil:
		r.Outcome = Malformed
	default:
		s.schema = next
	}
	return r
}

// freezeLocked freezes the MemRowSet and replaces it with fresh. The flush's manifest must describe
// the state as of this entry, so that state is captured now.
func (t *Tablet) freezeLocked(body []byte, fresh *memRowSet, r Result) Result {
	s := &t.mu.state
	c, err := parseFreeze(body)
	switch {
	case err != nil:
		r.Outcome = Malformed
		return r
	case c.after != s.lastFreeze: // two Freezes were proposed concurrently
		r.Outcome = Superseded
		return r
	}
	s.horizon = max(s.horizon, min(c.horizon, r.Timestamp))
	s.lastFreeze, s.writes = r.Index, 0
	s.frozen = append(slices.Clip(s.frozen), &frozenRowSet{memRowSet: s.mem, schema: s.schema, freeze: r.Index, format: c.format,
		manifest: t.manifestOf(s, r.Timestamp)})
	s.mem, s.batches = fresh, nil
	s.pending = append(slices.Clip(s.pending), r.Index)
	return r
}

// commitLocked queues a Commit for the tablet's goroutine. Flushes are committed in Freeze order. A
// Commit for any but the oldest pending Freeze comes from an earlier leader, and is ignored.
func (t *Tablet) commitLocked(body []byte, r Result) Result {
	s := &t.mu.state
	if r.Index <= s.committed {
		return r // already executed before the restart
	}
	c, err := parseCommit(body)
	switch {
	case err != nil, len(c.removed) > 0, len(c.added) > 1, len(c.added) == 1 && c.added[0].id != c.freeze:
		r.Outcome = Malformed
	case len(s.pending) == 0 || s.pending[0] != c.freeze:
		r.Outcome = Superseded
	default:
		s.pending = s.pending[1:]
		s.waiting = append(slices.Clip(s.waiting), waitingCommit{index: r.Index, commitCommand: c})
	}
	return r
}

// applyEntry applies a Write atomically. If a segment would leave a gap, or the entry does not
// match the table, only the tablet's timestamp changes.
func (t *Tablet) applyEntry(e Entry, data []byte, r Result) Result {
	s := &t.mu.state
	p, err := batch.ParseSparse(data)
	if err != nil {
		if _, _, broken := batch.Open(data); broken != nil {
			return t.fail(r, broken) // corrupted on this node; other replicas may have an intact copy
		}
	} else {
		r.Timestamp = max(p.Header.Timestamp, s.last+1)
	}
	switch {
	case err != nil:
		r.Outcome, r.Timestamp = Malformed, s.last+1
	case s.closed != 0: // checked before the columns, because the schema is updated on reopening
		r.Outcome, r.Next = Closed, int64(s.wakes)
	case !t.fits(p):
		r.Outcome = Malformed
	default:
		r = t.checkSegments(p, r)
	}
	if r.Outcome == Applied {
		r, err = t.write(p, r, len(data), hasRecords(p))
		if err = cmp.Or(s.spillFiles().err(), err); err != nil {
			return t.fail(r, err)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if r.Outcome == Applied {
		s.writes++
		t.recordDeletesLocked(p.Header.Semantics)
		if p.Batch.Rows > 0 || p.Truncates() || t.expects { // it may have been woken for a note
			t.quiet, t.expects = time.Now(), false
		}
		s.progress.note(p, s.ledger, r.Timestamp)
		for _, g := range p.Segments {
			s.ledger.Advance(g)
		}
		r.Report = t.reportLocked(p)
		if p.Batch.Rows > 0 {
			// Completed rows replace the entry in memory, and are counted already. If the entry is larger, it
			// still counts, because that bounds the log that a restart replays.
			s.mem.bytes.Add(max(entryBytes(data, &p.Batch)-t.entryMemory.completed, 0))
			s.batches = s.mem.batches
		}
		if len(data) >= queuedBytes {
			t.manager.largeEntries.Add(1)
		}
	}
	s.last, s.applied, s.term = r.Timestamp, e.Index, e.Term
	return r
}

// fits reports whether an entry's columns match the table's and respect their nullability. The
// entry may use an older schema version, because a replayed dead letter keeps the row that was
// decided first.
func (t *Tablet) fits(p *batch.Parsed) bool {
	if len(p.Segments) > 0 && p.Segment == nil && !p.Noted && p.Batch.Rows > 0 {
		return false
	}
	if p.Batch.Rows == 0 {
		return true
	}
	s := t.mu.schema
	if p.Header.SchemaVersion < s.Version {
		s = s.At(p.Header.SchemaVersion)
	}
	if p.Segment == nil && p.Has(batch.Merge) && s.SumColumn() != nil { // a resend would count twice
		return false
	}
	given := p.Batch.Columns
	mayOmit := p.Header.SchemaVersion <= t.mu.schema.Version && s.CellVersionsColumn() < 0
	if len(given) != len(s.Columns) && !mayOmit {
		return false
	}
	for i := range s.Columns {
		want := &s.Columns[i]
		if len(given) == 0 || given[0].ID != want.ID {
			if !batch.MayOmit(want) {
				return false
			}
			continue
		}
		c := &given[0]
		given = given[1:]
		if c.Type != want.Type || c.Sparse != nil && slices.Contains(s.Key, i) {
			return false
		}
		if c.Nulls == 0 || want.Nullable {
			continue
		}
		for row := range c.Rows {
			if c.IsNull(row) && (p.Op(row) != batch.Delete || slices.Contains(s.Key, i)) {
				return false
			}
		}
	}
	return len(given) == 0 && hasValidClauses(p, s)
}

// checkSegments rejects an entry that has an old settings version or would leave a gap. For each
// segment, it records the offset below which rows are duplicates.
func (t *Tablet) checkSegments(p *batch.Parsed, r Result) Result {
	ledger := t.mu.ledger
	t.scratch.floors = t.scratch.floors[:0]
	for i, g := range p.Segments {
		for _, o := range p.Segments[:i] {
			if o.Source == g.Source { // rare: check the second segment as if the first were applied
				ledger = ledger.Clone()
				ledger.Advance(o)
			}
		}
		err := ledger.Check(g)
		var stale *offsets.StaleError
		if errors.As(err, &stale) {
			r.Outcome, r.Segment = Stale, uint32(i)
			return r
		}
		var hole *offsets.HoleError
		if errors.As(err, &hole) {
			r.Outcome, r.Segment, r.Next = Hole, uint32(i), hole.Ledger
			return r
		}
		if err != nil {
			r.Outcome = Malformed
			return r
		}
		t.scratch.floors = append(t.scratch.floors, ledger.Next(g.Source))
	}
	return r
}
