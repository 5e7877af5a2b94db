package store

// Adds the rows of a Write to the MemRowSet, and decides the effect of each.

import (
	"nyala/offsets/assert"
	"nyala/store/batch"
)

// rowsAhead estimates, from the size of the current entry, how many rows the log still holds for
// the first MemRowSet after a start. Growing the MemRowSet during replay would fault in its memory
// twice, which costs as much as applying the rows.
func (t *Tablet) rowsAhead(rows, bytes int) int {
	ahead := min(t.ahead, t.manager.options.FlushBytes)
	t.ahead = 0
	return int(ahead * int64(rows) / int64(bytes))
}

// hash fills hashes for the keys of the entry, unless it has done so.
func (x *scratch) hash(keys *batch.Keys) {
	if len(x.hashes) == 0 {
		x.hashes = hashKeys(keys, 0, x.hashes)
	}
}

// isDuplicate reports whether the ledger had passed a row before its entry.
func (x *scratch) isDuplicate(p *batch.Parsed, row int) bool {
	return p.Segment != nil && p.Offset(row) < x.floors[p.Segment[row]]
}

// ignore records that a row changed nothing, if it is conditional or several puts may share its entry.
func (x *scratch) ignore(p *batch.Parsed, row int) {
	if fail := x.verdicts.ifIgnored[row]; fail != nil {
		fail()
	}
	if p.Segment == nil || !p.Segments[0].Source.OfPuts() {
		return
	}
	if len(x.ignored) == 0 {
		x.ignored = append(x.ignored, make([]byte, (p.Batch.Rows+7)/8)...)
	}
	if bit := p.Delta[row]; int(bit) < p.Batch.Rows {
		x.ignored[bit/8] |= 1 << (bit % 8)
	}
}

// write adds the rows of a validated entry to the MemRowSet, and marks the rows that they replace
// as deleted. Rows are looked up one by one, as of the entry's own timestamp, so the last upsert of
// a key wins, and the first insert, unless its version is outdated.
//
// With marksAll, a delete without a version leaves a marker with the version of the row that it deletes.
func (t *Tablet) write(p *batch.Parsed, r Result, bytes int, marksAll bool) (Result, error) {
	m, n := t.mu.mem, p.Batch.Rows
	if p.Truncates() {
		return t.truncate(p, r)
	}
	if n == 0 {
		return r, nil
	}
	r.Timestamp = t.setWriteTimes(p, r.Timestamp)
	base := m.rows
	assert.That(uint64(base)+uint64(n) < rowsMax, "store: tablet %d: a MemRowSet of %d rows", t.spec.ID, uint64(base)+uint64(n))
	at := m.footprint()
	m.hint = max(m.hint, int(base)+max(n, t.rowsAhead(n, bytes)))
	x := &t.scratch
	byCell := t.mu.schema.CellVersionsColumn() >= 0
	if p.UnlessDeleted != nil || p.UnlessWritten != nil || t.needsDeletedVersions(p) {
		m.buildIndex() // a traceSearch must not build it after allNew is decided
	}
	allNew := !byCell && m.counters.add(&p.Batch, int(base)+n)
	x.hashes, x.order = x.hashes[:0], x.order[:0]
	if !allNew {
		m.buildIndex()
	}
	keys := t.appendKeys(&p.Batch, bytes)
	if !allNew {
		x.hash(keys)
	}
	if err := t.findOlder(&p.Batch, keys); err != nil {
		return r, err
	}
	versions, err := t.beginVersionCheck(p, keys, marksAll)
	if err != nil {
		return r, err
	}
	if err := t.rejectRevivals(p, keys); err != nil {
		return r, err
	}
	if err := t.rejectOverwrites(p, keys); err != nil {
		return r, err
	}
	if p.Clauses != nil {
		if err := t.checkConditions(p, keys, r.Timestamp); err != nil {
			return r, err
		}
	}
	m.ranges.join(x.ranges)
	rows := p.Batch // a pointer into p would retain its segments, which can be larger than the rows
	m.batches = append(m.batches, memBatch{rows: &rows, first: base, insertTime: r.Timestamp, sum: p.Sum, version: p.Header.SchemaVersion})
	m.rows += uint32(n)
	var completed int64
	if byCell {
		completed, err = t.mergeCells(p, &r, keys, marksAll)
	} else {
		completed, err = t.mergeRows(p, &r, keys, allNew, versions)
	}
	produced := t.entryMemory.completed
	if produced > 0 {
		m.largestEntry.Store(max(m.largestEntry.Load(), produced))
		t.expands.Store(produced > expansionMin*int64(bytes))
	}
	if p.Has(batch.Merge) {
		r.Next = max(r.Next, produced)
	}
	r.Ignored, x.ignored = string(x.ignored), x.ignored[:0]
	x.versions.end()
	clear(x.older) // it would keep flushed rows and deletions in memory
	m.bytes.Add(m.footprint() - at + completed)
	return r, err
}

// mergeRows resolves the rows that write has just appended, and completes the partial ones. It returns
// the memory of the completed rows.
func (t *Tablet) mergeRows(p *batch.Parsed, r *Result, keys *batch.Keys, allNew bool, versions *versionCheck) (bytes int64, _ error) {
	partial, err := t.beginCompletion(p, keys)
	if err != nil {
		return 0, err
	}
	if partial != nil {
		defer partial.free()
	}
	t.resolve(p, r, keys, allNew, versions, partial)
	if versions != nil {
		bytes = versions.fillMarkers(&p.Batch, t.mu.schema)
	}
	if partial == nil || !partial.rewrites {
		return bytes, nil
	}
	partial.reportReturned(&t.scratch)
	return t.rewriteRuns(p.Header.Semantics, newCompletedRows(partial).appendRun)
}

// resolve decides the effect of each row that write has just appended, and counts it in r. allNew
// means that no key is in the MemRowSet yet, so its index is neither read nor updated.
func (t *Tablet) resolve(p *batch.Parsed, r *Result, keys *batch.Keys, allNew bool, versions *versionCheck, partial *completion) {
	m, x, n, ts := t.mu.mem, &t.scratch, p.Batch.Rows, r.Timestamp
	base := m.rows - uint32(n)
	m.lookups.Lock()
	for i := range n {
		row := base + uint32(i)
		if i%probeGroup == 0 && len(x.older) > 0 {
			x.prefetchDeletions(i)
		}
		var slot uint64
		var old uint32
		if !allNew {
			m.index.prefetch(x.hashes, i)
			slot, old = m.index.find(m.keys, x.hashes[i], keys.At(i))
		} else if assert.Invariants {
			m.checkAbsent(keys.At(i), row)
		}
		if x.isDuplicate(p, i) {
			m.deletions.set(row, ts)
			r.Dropped++
			continue
		}
		var alive bool
		if old != 0 {
			alive = m.alive(old-1, ts)
		} else if len(x.older) > 0 {
			alive = x.older[i].alive(ts)
		}
		expired := false
		if alive && partial != nil {
			partial.note(i, old)
			expired = partial.expire(i)
		}
		op := p.Op(i)
		if op.Ignores(alive && !expired) || x.verdicts.rejects(i) {
			m.deletions.set(row, ts)
			x.ignore(p, i)
			if expired { // its writer has learned that there is no row, so a read must not find one
				t.deleteReplaced(i, old, keys, ts)
				x.deletes.note(ts, keyDelete{hadRow: true, unseen: old > base})
			}
			continue
		}
		if versions != nil && !versions.admits(t, i, op, old, alive, expired, ts) {
			m.deletions.set(row, ts)
			x.ignore(p, i)
			r.Outdated++
			if !alive && op != batch.Delete && p.Header.Semantics >= batch.FourthSemantics && versions.isFirst(i) {
				r.Restarted++
			}
			continue
		}
		if partial != nil {
			partial.replaced[i].isOlder = versions != nil && versions.higher
			if sum := partial.combine(i); sum != 0 {
				m.deletions.set(row, ts)
				x.verdicts.reject(i, sum)
				continue
			}
		}
		if alive {
			t.deleteReplaced(i, old, keys, ts)
		}
		if expired && old > base {
			x.deletes.unseen = ts
		}
		if op == batch.Delete {
			x.deletes.note(ts, keyDelete{hadRow: alive, unseen: alive && old > base, marked: m.markers.rows.has(row)})
		}
		if op == batch.Delete || op == batch.Remember {
			m.deletions.set(row, ts)
			if alive || m.markers.rows.has(row) {
				r.Rows++
			} else {
				x.ignore(p, i)
			}
			continue
		}
		if !allNew {
			m.setNewest(slot, x.hashes[i], row, old)
		}
		r.Rows++
	}
	m.lookups.Unlock()
}

// deleteReplaced deletes the live row of key i: inMem minus one, or else the older one.
func (t *Tablet) deleteReplaced(i int, inMem uint32, keys *batch.Keys, at Timestamp) {
	if inMem != 0 {
		t.mu.mem.deletions.set(inMem-1, at)
	} else {
		t.deleteRow(t.scratch.older[i], at, keys.At(i))
	}
}
