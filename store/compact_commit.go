package store

// A replica carries out a Compact: files get their names, deaths follow their rows.

import (
	"context"
	"fmt"
	"path"
	"slices"

	"nyala/offsets/assert"
	"nyala/store/rowset"
)

// lateDeath is a row of a DiskRowSet that died while a compaction carried over the deaths of its
// rows. The key says which row of the new DiskRowSet it is: of several versions of a key only one
// was alive.
type lateDeath struct {
	key []byte
	at  Timestamp
}

// compactLocked queues a Compact for the tablet's goroutine, if the log says that all its rowsets
// are there.
func (t *Tablet) compactLocked(body []byte, r Result) Result {
	s := &t.mu.state
	if r.Index <= s.committed {
		return r // carried out before the restart
	}
	c, err := parseCompact(body)
	switch {
	case err != nil, len(c.removed) == 0, len(c.added) > 1:
		r.Outcome = Malformed
	case !s.haveRowSets(c.removed):
		r.Outcome = Superseded
	default:
		for i := range c.added {
			c.added[i].id = r.Index
		}
		s.waiting = append(slices.Clip(s.waiting), waitingCommit{index: r.Index, compact: &c})
	}
	return r
}

// haveRowSets tells whether all these rowsets are there once everything that waits is carried out.
func (s *state) haveRowSets(ids []uint64) bool {
	there := map[uint64]bool{}
	for _, d := range s.disks {
		there[d.id] = true
	}
	for _, w := range s.waiting {
		fresh := w.added
		if w.compact != nil {
			fresh = w.compact.added
			for _, id := range w.compact.removed {
				delete(there, id)
			}
		}
		for _, a := range fresh {
			there[a.id] = true
		}
	}
	for _, id := range ids {
		if !there[id] {
			return false
		}
		delete(there, id) // a rowset that is named twice is not there twice
	}
	return true
}

// carryOutCompact does what a Compact says, in the order of carryOut: files written and synced,
// their names synced, the manifest synced, memory swapped. If a step before the swap fails, nothing
// has changed for anybody, and all of it is tried again.
func (t *Tablet) carryOutCompact(ctx context.Context, w waitingCommit, generation int) error {
	disks := t.holdRowSets(w.compact.removed, generation)
	if disks == nil {
		return nil
	}
	defer releaseAll(disks)
	names, err := t.obtainCompacted(ctx, w, disks)
	if err != nil {
		return err
	}
	t.lockDisk()
	defer t.unlockDisk()
	t.mu.RLock()
	same, saved := t.mu.generation == generation, *t.mu.saved
	t.mu.RUnlock()
	if !same || names == leadersNames && !t.hasMergedLocked(w.compact) {
		return nil // again: this node has just begun another compaction
	}
	var fresh *diskRowSet
	if len(w.compact.added) > 0 {
		if fresh, err = t.nameAndOpen(w.compact.added[0], names); err != nil {
			return err
		}
	}
	t.follow(disks, true)
	buried, err := t.carryDeaths(ctx, disks, fresh, w.compact.horizon)
	after := slices.DeleteFunc(slices.Clone(t.diskRowSets()), func(d *diskRowSet) bool { return slices.Contains(disks, d) })
	if fresh != nil {
		after = append(after, fresh)
	}
	saved.committed = w.index
	if err == nil {
		err = t.manifest.add(&saved, after)
	}
	if err != nil {
		t.follow(disks, false)
		if fresh != nil {
			fresh.release()
		}
		return err
	}
	t.merged = nil
	return t.swapCompacted(w, disks, fresh, after, &saved, buried)
}

// holdRowSets returns the DiskRowSets of these ids, which stay open until the caller releases them;
// nil if a Restore has replaced the state of that generation.
func (t *Tablet) holdRowSets(ids []uint64, generation int) (out []*diskRowSet) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.mu.generation != generation {
		return nil
	}
	for _, id := range ids {
		i := slices.IndexFunc(t.mu.disks, func(d *diskRowSet) bool { return d.id == id })
		assert.That(i >= 0, "store: tablet %d: rowset %d is to be compacted, and is not there", t.spec.ID, id)
		t.mu.disks[i].refs.Add(1)
		out = append(out, t.mu.disks[i])
	}
	return out
}

// obtainCompacted makes sure that the files of a Compact are here, and returns their temporary
// names. The leader has made them. The others copy them. A replica makes them itself if it cannot
// copy them in time, and one time in checkEvery, to compare.
func (t *Tablet) obtainCompacted(ctx context.Context, w waitingCommit, disks []*diskRowSet) (names [2]string, err error) {
	if len(w.compact.added) == 0 {
		return names, nil
	}
	a := w.compact.added[0]
	made := [2]string{tempName(a.id, flushSuffix, 0), tempName(a.id, flushSuffix, 1)}
	copied := [2]string{tempName(a.id, fetchSuffix, 0), tempName(a.id, fetchSuffix, 1)}
	t.lockDisk()
	merged := t.hasMergedLocked(w.compact)
	t.unlockDisk()
	if merged {
		return leadersNames, nil
	}
	alone, step := t.manager.options.Fetch == nil, t.followPace(ctx)
	if !alone && !t.checks(w.index) && t.copyFiles(ctx, w.index, a, step) {
		return copied, nil
	}
	if ctx.Err() != nil {
		return names, ctx.Err()
	}
	own, err := t.mergeFiles(ctx, disks, w.compact.horizon, baseName(a.id)+flushSuffix, &merger{step: step})
	if err != nil {
		return names, err
	}
	if len(own) == 1 {
		own[0].id = a.id
	}
	if len(own) == 1 && own[0] == a {
		return made, nil
	}
	if alone {
		return names, fmt.Errorf("store: tablet %d: compaction at %d: got files %v, want %v, and there is no other replica to copy them from", t.spec.ID, w.index, own, a)
	}
	if err := t.fetchRowSet(ctx, t.manager.options.Fetch, a); err != nil {
		return names, err
	}
	if same, err := rowset.SameRows(t.fs, path.Join(t.dir, baseName(a.id)+flushSuffix), path.Join(t.dir, baseName(a.id)+fetchSuffix)); err != nil || !same {
		t.differs(w.index, "compacted files", fmt.Sprint(own), a.String())
	}
	return copied, nil
}

// leadersNames are the temporary names of the files that this node made to propose them.
var leadersNames = [2]string{compactedName + rowset.ParquetSuffix, compactedName + rowset.KeysSuffix}

// hasMergedLocked tells whether the files under leadersNames are those of c. The caller holds disk.
func (t *Tablet) hasMergedLocked(c *compactCommand) bool {
	m := t.merged
	if m == nil || m.horizon != c.horizon || !slices.Equal(m.removed, c.removed) || len(m.added) != len(c.added) {
		return false
	}
	for i, a := range m.added {
		if a.parquet != c.added[i].parquet || a.keys != c.added[i].keys {
			return false
		}
	}
	return true
}

// follow has Apply list which rows of disks die from now on, or stop doing so.
func (t *Tablet) follow(disks []*diskRowSet, on bool) {
	t.lockTurn()
	defer t.unlockTurn()
	for _, d := range disks {
		d.leaving, d.late, d.truncated = on, nil, 0
	}
}

// carryDeaths marks the dead rows of disks in the DiskRowSet that replaces them. Both have the same
// rows in the same order, but for those that were left out. Rows that die meanwhile are carried
// over by their keys. buried is how many of these are done, by rowset; the few that are left follow
// while nothing is applied.
func (t *Tablet) carryDeaths(ctx context.Context, disks []*diskRowSet, fresh *diskRowSet, horizon Timestamp) (buried []int, err error) {
	rows, dead := uint64(0), int64(0)
	for _, d := range disks {
		rows, dead = rows+d.rows, dead+d.deaths.count.Load()
	}
	if fresh == nil || dead == 0 && rows == fresh.rows { // no need to go over all keys
		return make([]int, len(disks)), nil
	}
	inputs, _ := mergeInputs(disks, horizon)
	row := uint32(0)
	err = rowset.Order(ctx, inputs, func(input int, from uint32) error {
		if at := disks[input].deaths.at(from); at != 0 {
			fresh.deaths.set(row, at)
		}
		row++
		return nil
	})
	if err == nil && uint64(row) != fresh.rows {
		err = fmt.Errorf("store: tablet %d: compaction %d: got %d rows, want %d: %w", t.spec.ID, fresh.id, row, fresh.rows, rowset.ErrCorrupt)
	}
	if err != nil {
		return nil, err
	}
	for _, d := range disks {
		t.lockTurn()
		late := d.late
		t.unlockTurn()
		if err := fresh.buryKeys(late); err != nil {
			return nil, err
		}
		buried = append(buried, len(late))
	}
	return buried, nil
}

// buryKeys marks the living row of each key as dead. There is none if it was marked before.
func (d *diskRowSet) buryKeys(late []lateDeath) error {
	for _, k := range late {
		row, n, err := d.Lookup(k.key)
		if err != nil {
			return err
		}
		for i := row; i < row+n; i++ {
			if !d.deaths.has(uint32(i)) {
				d.deaths.set(uint32(i), k.at)
			}
		}
	}
	return nil
}

// swapCompacted puts the new DiskRowSet in the place of the others. The caller has written the
// manifest.
func (t *Tablet) swapCompacted(w waitingCommit, disks []*diskRowSet, fresh *diskRowSet, after []*diskRowSet, saved *manifest, buried []int) error {
	t.lockTurn()
	var err error
	asked := int64(0)
	for i, d := range disks {
		if fresh != nil && err == nil {
			err = fresh.buryKeys(d.late[buried[i]:])
		}
		d.leaving, d.late = false, nil
		asked += d.asked.Load()
	}
	if at := disks[0].truncated; at != 0 && fresh != nil { // after all deaths by key, which were earlier
		fresh.deaths.setAll(uint32(fresh.rows), at)
	}
	if fresh != nil { // it is asked as they were, and so listed and kept in memory as they were
		fresh.asked.Store(asked)
	}
	s := &t.mu.state
	before := s.usage()
	directory := s.directory.without(disks)
	t.mu.Lock()
	t.manager.replaced.add(&t.spec, disks)
	s.waiting = slices.DeleteFunc(slices.Clone(s.waiting), func(o waitingCommit) bool { return o.index == w.index })
	s.disks, s.committed, s.saved, s.directory = after, w.index, saved, directory
	s.damagedFiles = slices.DeleteFunc(slices.Clone(s.damagedFiles), func(f *damagedFile) bool { return slices.Contains(disks, f.disk) })
	s.resident = residentBytes(after) + directory.bytes()
	if err != nil {
		s.failed = fmt.Errorf("store: tablet %d: compaction at %d: deaths not carried over: %w", t.spec.ID, w.index, err)
	}
	t.notifyLocked()
	t.mu.Unlock()
	used := s.usage()
	t.unlockTurn()
	t.manager.budget.add(used.minus(before))
	if fresh != nil {
		t.manager.again.Add(fresh.fileBytes())
	}
	for _, d := range disks {
		t.removeWithLast(d)
	}
	t.manager.reached(Swapped)
	if err != nil {
		t.tellFailed()
	}
	t.log.Info("compaction committed", "index", w.index, "removed", w.compact.removed, "rowsets", len(after))
	return err
}
