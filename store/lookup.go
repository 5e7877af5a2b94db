package store

// Finds the previous version of a key in frozen MemRowSets and DiskRowSets.

import (
	"bytes"
	"slices"
	"sync"

	"nyala/offsets/assert"
	"nyala/store/batch"
)

// alive reports whether the row exists and is not deleted as of t.
func (p *storedRow) alive(t Timestamp) bool {
	switch {
	case p.frozen != nil:
		return p.frozen.alive(p.row, t)
	case p.disk != nil:
		d := p.disk.deletions.at(p.row)
		return d == 0 || d > t
	}
	return false
}

// deleteRow marks a row as deleted. If its rowset is about to be replaced, it also records a late
// deletion. That always applies to a frozen MemRowSet, and to a DiskRowSet while it is being
// compacted.
func (t *Tablet) deleteRow(p storedRow, ts Timestamp, key []byte) {
	if p.frozen != nil {
		if p.frozen.deletions.set(p.row, ts) {
			p.frozen.late = append(p.frozen.late, deletion{p.row, ts})
		}
		return
	}
	before := p.disk.deletions.bytes.Load()
	p.disk.deletions.set(p.row, ts)
	if p.disk.compacting {
		p.disk.late = append(p.disk.late, lateDeletion{bytes.Clone(key), ts})
	}
	t.scratch.resident += p.disk.deletions.bytes.Load() - before
}

// findOlder stores in scratch.older the newest version of each key of b outside the active
// MemRowSet. The slice stays empty if there are no other rowsets. A frozen MemRowSet's index holds
// the newest version of a key, and if that is dead, so are all older ones. A DiskRowSet may hold
// several adjacent versions of a key.
func (t *Tablet) findOlder(b *batch.Batch, keys *batch.Keys) error {
	x, s := &t.scratch, &t.mu.state
	if x.ranges == nil {
		x.ranges, x.listed = newKeyRanges(s.schema), newKeyRanges(s.schema)
	}
	x.ranges.reset()
	x.ranges.take(b)
	x.older = x.older[:0]
	if len(s.frozen) == 0 && len(s.disks) == 0 {
		return nil
	}
	n := b.Rows
	x.older, x.found = slices.Grow(x.older, n)[:n], slices.Grow(x.found[:0], n)[:n]
	clear(x.older)
	clear(x.found)
	for k := len(s.frozen) - 1; k >= 0; k-- {
		f := s.frozen[k]
		if t.mayHave(f.ranges, b) {
			x.findFrozen(f, b, keys)
		}
	}
	err := t.findOnDisk(b, keys)
	x.prefetchDeletions()
	return err
}

// findFrozen looks up the keys that are not marked in skip.
func (x *scratch) findFrozen(f *frozenRowSet, b *batch.Batch, keys *batch.Keys) {
	f.counters.exclude(b, x.skip)
	for i := 0; assert.Invariants && i < b.Rows; i++ {
		if x.skip[i] && !x.found[i] {
			f.checkAbsent(keys.At(i), f.rows)
		}
	}
	left := x.left()
	if f.rows == 0 || left == 0 {
		return
	}
	f.buildIndex()
	x.hash(keys)
	for i, h := range x.hashes {
		if 4*left > int64(b.Rows) { // otherwise most of the loads would be wasted
			f.index.prefetch(x.hashes, i)
		}
		if x.skip[i] {
			continue
		}
		if row1 := f.find(h, keys.At(i)); row1 != 0 {
			x.older[i], x.found[i] = storedRow{frozen: f, row: row1 - 1}, true
		}
	}
}

// prefetchDeletions loads the memory that deleting the older rows will write to. The cache misses
// overlap here, whereas deleteRow would incur them one by one.
func (x *scratch) prefetchDeletions() {
	x.lists = x.lists[:0]
	for _, p := range x.older {
		if p.disk != nil {
			x.lists = append(x.lists, p.disk.deletions.listOf(p.row))
		}
	}
	for _, l := range x.lists {
		x.sum += uint64(len(l.rows))
	}
	for _, l := range x.lists {
		if last := min(int(l.n.Load()), len(l.rows)-1); last >= 0 {
			x.sum += uint64(l.rows[last]) + uint64(l.times[last])
		}
	}
}

// findOnDisk looks up the keys that no frozen MemRowSet contains, from the newest DiskRowSet to the
// oldest.
func (t *Tablet) findOnDisk(b *batch.Batch, keys *batch.Keys) error {
	x, s := &t.scratch, &t.mu.state
	if len(s.disks) == 0 {
		return nil
	}
	n := keys.Len()
	ascending := sync.OnceValue(func() bool {
		for i := 1; i < n; i++ {
			if bytes.Compare(keys.At(i-1), keys.At(i)) > 0 {
				return false
			}
		}
		return true
	})
	if err := t.findListed(b, keys); err != nil {
		return err
	}
	for k := len(s.disks) - 1; k >= 0; k-- {
		d := s.disks[k]
		if assert.Invariants {
			t.checkSkipped(d, b, keys)
		}
		if d.listed || !t.mayHave(d.ranges, b) {
			continue
		}
		left := x.left()
		if left == 0 {
			continue
		}
		d.lookups.Add(left)
		if err := t.wantFilter(d); err != nil {
			return err
		}
		x.hash(keys)
		if !ascending() {
			if err := t.findEach(d, keys); err != nil {
				return err
			}
			continue
		}
		if lo, hi := d.Bounds(); bytes.Compare(keys.At(n-1), lo) < 0 || bytes.Compare(keys.At(0), hi) > 0 {
			continue
		}
		var err error
		if x.hits, err = d.LookupAll(keys, x.hashes, x.skip, x.hits[:0]); err != nil {
			return err
		}
		for _, h := range x.hits {
			x.take(int(h.Key), d, h.Row, h.Count)
		}
	}
	return nil
}

// checkSkipped asserts that d has no live row for the keys whose lookup is skipped: those outside
// its ranges, and those that the directory did not find. It runs under the invariants build tag.
func (t *Tablet) checkSkipped(d *diskRowSet, b *batch.Batch, keys *batch.Keys) {
	x := &t.scratch
	some := t.mayHave(d.ranges, b)
	for i, found := range x.found {
		outside := !some || x.skip[i]
		if found || !d.listed && !outside {
			continue
		}
		row, n, _ := d.Lookup(keys.At(i))
		assert.That(n == 0 || !outside, "store: tablet %d: rowset %d: the key at row %d is outside the rowset's ranges",
			t.spec.ID, d.id, row)
		for k := row; k < row+n; k++ {
			assert.That(d.deletions.has(uint32(k)), "store: tablet %d: rowset %d: the key at row %d is missing from the directory",
				t.spec.ID, d.id, k)
		}
	}
}

// findEach is findOnDisk for an entry that is not in key order.
func (t *Tablet) findEach(d *diskRowSet, keys *batch.Keys) error {
	for i := range keys.Len() {
		if t.scratch.skip[i] || !d.MayContain(t.scratch.hashes[i]) {
			continue
		}
		row, count, err := d.Lookup(keys.At(i))
		if err != nil {
			return err
		}
		t.scratch.take(i, d, uint32(row), uint32(count))
	}
	return nil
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

// take records which of the rows [row, row+count) of d is alive. At most one version of a key is.
func (x *scratch) take(key int, d *diskRowSet, row, count uint32) {
	for k := row; k < row+count; k++ {
		if !d.deletions.has(k) {
			x.older[key], x.found[key] = storedRow{disk: d, row: k}, true
		}
	}
}
