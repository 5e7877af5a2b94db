package store

// Finds the previous version of a key in frozen MemRowSets and DiskRowSets.

import (
	"bytes"
	"slices"
	"sort"

	"nyala/offsets/assert"
	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/internal/disk"
	"nyala/store/internal/keyrange"
	"nyala/store/internal/mem"
	"nyala/store/rowset"
)

// alive reports whether the row exists and is not deleted as of t.
func (p *storedRow) alive(t Timestamp) bool {
	switch {
	case p.frozen != nil:
		return p.frozen.Alive(p.row, t)
	case p.disk != nil:
		d := p.disk.Recent.At(p.row) // a lookup returns no row that is dead in a run
		return d == 0 || d > t
	}
	return false
}

// lateDeletionBytes is the size of an element of frozenRowSet.late.
const lateDeletionBytes = 16

// deleteRow marks a row as deleted. If its rowset is about to be replaced, it also records a late
// deletion. That always applies to a frozen MemRowSet, and to a DiskRowSet while it is being
// compacted.
func (s *state) deleteRow(p storedRow, ts Timestamp, key []byte) {
	if p.frozen != nil {
		before := p.frozen.Deletions.Bytes()
		if p.frozen.Deletions.Set(p.row, ts) {
			p.frozen.late = append(p.frozen.late, deletion.Row{Number: p.row, At: ts})
			p.frozen.bytes.Add(p.frozen.Deletions.Bytes() - before + lateDeletionBytes)
		}
		return
	}
	if grown := p.disk.Delete(p.row, ts, key); grown > 0 {
		s.mem.bytes.Add(grown) // its flush frees them
	}
}

// findOlder stores in scratch.older the newest version of each key of b outside the active
// MemRowSet. The slice stays empty if there are no other rowsets. A frozen MemRowSet's index holds
// the newest version of a key, and if that is dead, so are all older ones. A DiskRowSet may hold
// several adjacent versions of a key. A key that has a row in the active MemRowSet may be left out.
func (t *Tablet) findOlder(b *batch.Batch, keys *batch.Keys) error {
	x := &t.scratch
	s := &t.mu.state
	if x.ranges == nil {
		x.ranges = keyrange.New(s.schema)
	}
	x.ranges.Reset()
	x.ranges.Take(b)
	x.older, x.newest = x.older[:0], x.newest[:0]
	if len(s.frozen) == 0 && len(s.disks) == 0 {
		return nil
	}
	n := b.Rows
	x.older = slices.Grow(x.older, n)[:n]
	x.found = slices.Grow(x.found[:0], n)[:n]
	clear(x.older)
	clear(x.found)
	for k := len(s.frozen) - 1; k >= 0; k-- {
		f := s.frozen[k]
		if t.scratch.mayHave(f.ranges, b) {
			x.findFrozen(f, b, keys)
		}
	}
	return t.untilRead(func() error { return t.findOnDisk(b, keys) })
}

// findFrozen looks up the keys that are not marked in skip.
func (x *scratch) findFrozen(f *frozenRowSet, b *batch.Batch, keys *batch.Keys) {
	f.ExcludeAbsent(b, x.skip)
	for i := 0; assert.Invariants && i < b.Rows; i++ {
		if x.skip[i] && !x.found[i] {
			f.CheckAbsent(keys.At(i), f.Rows)
		}
	}
	left := x.left()
	if f.Rows == 0 || left == 0 {
		return
	}
	f.BuildIndex()
	x.hash(keys)
	for i, h := range x.hashes {
		if 4*left > int64(b.Rows) { // otherwise most of the loads would be wasted
			f.Prefetch(x.hashes, i)
		}
		if x.skip[i] {
			continue
		}
		if row1 := f.Find(h, keys.At(i)); row1 != 0 {
			x.older[i] = storedRow{frozen: f, row: row1 - 1}
			x.found[i] = true
		}
	}
}

// prefetchDeletions loads the memory that deleting the older rows of a group of keys will write to.
func (x *scratch) prefetchDeletions(first int) {
	for _, older := range x.older[first:min(first+mem.ProbeGroup, len(x.older))] {
		if older.disk != nil {
			x.prefetcher.Add(older.disk.Recent, older.row)
		}
	}
	x.prefetcher.Load()
}

// findOnDisk looks up the keys that no MemRowSet contains, from the newest DiskRowSet to the
// oldest.
func (t *Tablet) findOnDisk(b *batch.Batch, keys *batch.Keys) (err error) {
	scratch := &t.scratch
	var uncached []coldLookup
	searchActive := t.mu.mem.Indexed() // otherwise all keys are new to it
	for _, rowSet := range t.mu.newestFirst {
		// The bounds and ranges of a file are in memory, and exclude most keys before any is
		// probed.
		scratch.wanted = scratch.wanted[:0]
		if rowSet.HasLiveRows() && rowSet.Ranges.Overlap(scratch.ranges) {
			for _, i := range scratch.within(rowSet, keys) {
				if !scratch.found[i] {
					scratch.wanted = append(scratch.wanted, i)
				}
			}
			scratch.wanted = rowSet.Ranges.Filter(b, scratch.ranges, scratch.wanted)
		}

		// A key of the active MemRowSet has no live row in a file. That search waits for the first
		// file with a candidate, so that an entry of new keys does not pay for it here.
		if searchActive && len(scratch.wanted) > 0 {
			searchActive = false
			scratch.findActive(t.mu.mem, keys)
			scratch.wanted = slices.DeleteFunc(scratch.wanted, func(i uint32) bool { return scratch.found[i] })
		}
		if assert.Invariants && !rowSet.IsCold() { // tests count the requests
			t.checkSkipped(rowSet, keys)
		}
		if len(scratch.wanted) == 0 {
			continue
		}

		// A lookup that would wait for the disk is put off. Its key may still be found in a later
		// file, and the remaining ones can then wait together.
		scratch.hash(keys)
		var left []uint32
		if scratch.hits, left, err = rowSet.FindInMemory(keys, scratch.hashes, scratch.wanted, scratch.hits[:0]); err != nil {
			return err
		}
		if len(left) > 0 {
			uncached = append(uncached, coldLookup{disk: rowSet, keys: left})
		}
		if err := scratch.takeLive(rowSet, scratch.hits); err != nil {
			return err
		}
	}

	if uncached == nil {
		return nil
	}
	return scratch.findCold(uncached, keys)
}

// findActive marks the keys of the active MemRowSet as found. Their rows in files are dead, and a popular
// key has some in every file.
func (x *scratch) findActive(m *memRowSet, keys *batch.Keys) {
	for i, row1 := range x.findNewest(m, keys) {
		x.found[i] = x.found[i] || row1 != 0
	}
}

// findNewest returns each key's newest row in the active MemRowSet before the entry, plus one, or 0 if it has none.
// It searches only once for each findOlder, and must not be called after the entry is resolved.
func (x *scratch) findNewest(m *memRowSet, keys *batch.Keys) []uint32 {
	if len(x.newest) > 0 {
		return x.newest
	}
	x.newest = zeroed(x.newest, keys.Len())
	if !m.Indexed() { // all keys are new
		return x.newest
	}
	x.hash(keys)
	m.FindAll(keys, x.hashes, x.newest)
	return x.newest
}

// takeLive records the live rows among the hits in d.
func (x *scratch) takeLive(d *disk.RowSet, hits []rowset.Hit) error {
	dead := d.DeadAt(deletion.EndOfTime)
	for _, h := range hits {
		if row, ok := dead.LiveAmong(h.Row, h.Count); ok {
			x.older[h.Key] = storedRow{disk: d, row: row}
			x.found[h.Key] = true
		}
	}
	return dead.Err
}

// within returns the positions of the entry's keys that are within d's bounds, in key order.
func (x *scratch) within(d *disk.RowSet, keys *batch.Keys) []uint32 {
	if len(x.order) == 0 {
		x.sort(keys)
	}
	at := x.order
	at = at[sort.Search(len(at), func(i int) bool { return bytes.Compare(keys.At(int(at[i])), d.Summary.Least) >= 0 }):]
	return at[:sort.Search(len(at), func(i int) bool { return bytes.Compare(keys.At(int(at[i])), d.Summary.Greatest) > 0 })]
}

// sort fills order. Most senders have sorted their entries.
func (x *scratch) sort(keys *batch.Keys) {
	for i := range keys.Len() {
		if i > 0 && bytes.Compare(keys.At(i-1), keys.At(i)) > 0 {
			x.order = x.sorter.Sort(keys, x.order)
			return
		}
		x.order = append(x.order, uint32(i))
	}
}

// checkSkipped asserts that d has no live row for the keys whose lookup is skipped. It runs under the
// setting assert.Invariants.
func (t *Tablet) checkSkipped(d *disk.RowSet, keys *batch.Keys) {
	x := &t.scratch
	x.skip = append(x.skip[:0], x.found...)
	for _, i := range x.wanted {
		x.skip[i] = true
	}
	for i, known := range x.skip {
		if !known {
			row, alive, err := d.LiveRow(keys.At(i))
			assert.That(!alive || err != nil, "store: tablet %d: rowset %d: the key at row %d is outside the rowset's ranges",
				t.spec.ID, d.ID, row)
		}
	}
}

// left returns the number of keys that still need a lookup.
func (x *scratch) left() (n int64) {
	for _, skip := range x.skip {
		if !skip {
			n++
		}
	}
	return n
}

// mayHave marks in skip the keys of b that are already found or lie outside r. It reports
// whether any key may still need a lookup.
func (x *scratch) mayHave(r keyrange.Ranges, b *batch.Batch) bool {
	x.skip = append(x.skip[:0], x.found...)
	return r.Exclude(b, x.ranges, x.skip)
}
