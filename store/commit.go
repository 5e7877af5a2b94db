package store

// Commits a flush: renames its files, updates the manifest, and swaps the in-memory state.

import (
	"context"
	"fmt"
	"path"
	"slices"
	"sort"

	"nyala/offsets/assert"
)

// executeCommit executes the oldest waiting Commit, always in this order: write and sync the files,
// rename them and sync the directory, append and sync the manifest, swap the in-memory state, and
// allow the log to be truncated. If a step before the swap fails, nothing visible has changed, and
// all steps are retried.
func (t *Tablet) executeCommit(ctx context.Context, w waitingCommit, generation int) error {
	s := t.stateNow()
	if s.generation != generation {
		return nil
	}
	defer t.files.dirty.Store(true) // it may leave temporary files
	if w.compact != nil {
		if s.ignoresInputOf(&w) {
			t.failUntilCopied(w.index)
			return nil
		}
		return t.executeCompact(ctx, w, generation)
	}
	if w.offload != nil {
		return t.executeOffload(ctx, w, generation)
	}
	i := slices.IndexFunc(s.frozen, func(f *frozenRowSet) bool { return f.freeze == w.freeze })
	assert.That(i >= 0, "store: tablet %d: commit of freeze %d, which matches no frozen MemRowSet", t.spec.ID, w.freeze)
	f := s.frozen[i]
	if err := t.compare(f, &w); err != nil {
		return err
	}
	files, err := t.obtain(ctx, f, &w)
	if t.differsWithoutRowSet() {
		t.failUntilCopied(w.freeze)
		return nil
	}
	if err != nil {
		return err
	}
	done, err := t.commitFlush(f, w, generation, files)
	if err != nil && unusable(err) {
		f.encoded, f.copied = nil, false // the files are missing or damaged, so recreate them
	}
	if err != nil || !done {
		return err
	}
	t.log.Info("flush committed", "job", w.freeze, "index", w.index, "rowsets", len(w.added))
	if t.manager.options.Durable != nil {
		t.manager.options.Durable(t.spec.ID)
		t.manager.reached(LogReleased)
	}
	return nil
}

// commitFlush renames the files, and adds them to the manifest and the in-memory state. done is
// false if a concurrent Restore has replaced the state.
func (t *Tablet) commitFlush(f *frozenRowSet, w waitingCommit, generation int, files obtained) (done bool, err error) {
	t.lockDisk()
	defer t.unlockDisk()
	s := t.stateNow()
	if s.generation != generation {
		return false, nil
	}
	var fresh *diskRowSet
	disks := slices.DeleteFunc(slices.Clone(s.disks), func(d *diskRowSet) bool { return s.isDroppedBefore(d.id, f.freeze) })
	if len(disks) < len(s.disks) { // the next record then replaces the file, whose earlier records have keys of the dropped rowset
		if err := t.manifest.close(); err != nil {
			return false, fmt.Errorf("store: tablet %d: manifest: %w", t.spec.ID, err)
		}
	}
	if len(w.added) > 0 {
		if fresh, err = t.adopt(f, w.added[0], files); err != nil {
			return false, err
		}
		defer fresh.release()
		disks = append(disks, fresh)
	}
	t.lockTurn()
	late := f.late // most deletions; the rest are applied while Apply is blocked
	t.unlockTurn()
	if err := t.applyLateDeletions(f, fresh, late, files.rowOf); err != nil {
		return false, err
	}
	saved := f.manifest // the state as of the Freeze
	saved.committed, saved.deletionFiles = w.index, s.saved.deletionFiles || w.deletionFiles
	next, err := t.save(&saved, disks, t.newDeletionJob(w.index, saved.timestamp))
	if err != nil {
		return false, err
	}
	err = t.swapRowSets(next, f, func() error { return t.applyLateDeletions(f, fresh, f.late[len(late):], files.rowOf) })
	return true, err
}

// replacement is a manifest that is durable, but not yet the tablet's state in memory.
type replacement struct {
	saved   *manifest
	disks   []*diskRowSet // held for the tablet
	changed []*diskRowSet // those of disks that are new versions
	files   map[string]file
}

// save finishes the deletion file of a Commit or Compact, and writes the manifest. The caller holds
// disk.
func (t *Tablet) save(saved *manifest, disks []*diskRowSet, job *deletionJob) (r replacement, err error) {
	defer job.close()
	if saved.deletionFiles {
		if err := job.store(disks); err != nil {
			return r, err
		}
		if err := job.commit(); err != nil {
			return r, err
		}
	}
	r = replacement{saved: saved, disks: job.versions(disks)}
	for i, d := range r.disks {
		if d != disks[i] {
			r.changed = append(r.changed, d)
		}
	}
	m := saved.withRowSets(r.disks)
	r.files = m.files()
	err = t.manifest.add(m)
	t.files.list(r.files, err)
	if err != nil {
		releaseAll(r.disks)
	}
	return r, err
}

// swapRowSets makes r the state in memory, without the flushed MemRowSet, which may be nil. It first
// calls carryRest, which carries the last deletions over while Apply is blocked.
func (t *Tablet) swapRowSets(r replacement, flushed *frozenRowSet, carryRest func() error) error {
	t.lockTurn()
	err := carryRest()
	for _, d := range r.changed {
		d.recent = d.recent.after(d.rows, r.saved.timestamp)
	}
	s, index := &t.mu.state, r.saved.committed
	before, old := s.usage(), s.disks
	t.mu.Lock()
	s.frozen = slices.DeleteFunc(slices.Clone(s.frozen), func(o *frozenRowSet) bool { return o == flushed })
	s.waiting = slices.DeleteFunc(slices.Clone(s.waiting), func(o waitingCommit) bool { return o.index == index })
	s.committed, s.durable, s.saved = index, r.saved.durable, r.saved
	s.setRowSets(r.disks, r.files)
	if err != nil {
		s.failed = fmt.Errorf("store: tablet %d: commit at %d: cannot carry deletions over: %w", t.spec.ID, index, err)
	}
	t.notifyLocked()
	t.mu.Unlock()
	t.manager.budget.add(s.usage().minus(before))
	if flushed != nil {
		flushed.release()
	}
	t.unlockTurn()
	releaseAll(old)
	if flushed != nil {
		flushed.spill.Load().release()
	}
	t.manager.reached(Swapped)
	if err != nil {
		t.reportFailure()
	}
	return err
}

// adopt renames the files to their final names, opens them, and applies the deletions up to the
// Freeze.
func (t *Tablet) adopt(f *frozenRowSet, a added, files obtained) (*diskRowSet, error) {
	opened, err := t.nameAndOpen([]added{a}, []string{baseName(a.id) + files.suffix})
	if err != nil {
		return nil, err
	}
	d := opened[0]
	d.ranges.divide(f.batches)
	f.deletions.each(f.rows, f.manifest.timestamp, func(row uint32, at Timestamp) {
		if e := f.markDeleted(d, deletion{row, at}, files.rowOf); e != nil {
			err = e
		}
	})
	if err != nil {
		d.release()
		return nil, err
	}
	return d, nil
}

// nameAndOpen durably renames DiskRowSets from these temporary base names, and opens them.
func (t *Tablet) nameAndOpen(fresh []added, temporary []string) (disks []*diskRowSet, _ error) {
	t.manager.reached(Renaming)
	for i, a := range fresh {
		if err := t.rename(a, temporary[i]); err != nil {
			return nil, fmt.Errorf("store: rename files: %w", err)
		}
	}
	t.manager.reached(Renamed)
	if err := t.fs.SyncDir(t.dir); err != nil {
		return nil, fmt.Errorf("store: rename files: %w", err)
	}
	t.manager.reached(DirectorySynced)
	for _, a := range fresh {
		d, err := t.source.open(newManifestRowSet(a), t.Schema())
		if err != nil {
			releaseAll(disks)
			return nil, err
		}
		disks = append(disks, d)
	}
	return disks, nil
}

func (t *Tablet) rename(a added, temporary string) error {
	for i, name := range a.names() {
		temp, final := path.Join(t.dir, temporary+path.Ext(name)), path.Join(t.dir, name)
		if _, err := t.fs.Stat(temp); isMissing(err) { // an earlier attempt may have renamed it
			if err := verifyFile(t.fs, final, a.files()[i]); err != nil {
				return err
			}
			continue
		}
		if err := t.fs.Rename(temp, final); err != nil {
			return err
		}
	}
	return nil
}

// markDeleted marks a row of f as deleted in the DiskRowSet d. If this replica has encoded or
// sorted the rows, rowOf maps it to its row in the file. Otherwise it is found by key and insert
// time. A row deleted by the entry that inserted it is not in the file, and must be skipped: its
// replacement has the same key and insert time. Delete markers are in the file. They precede such
// a replacement there, and are marked before it.
func (f *frozenRowSet) markDeleted(d *diskRowSet, k deletion, rowOf []uint32) error {
	if rowOf != nil {
		if row := rowOf[k.row]; row != noRow {
			d.recent.set(row, k.at)
		}
		return nil
	}
	insertTime := f.insertTime(k.row)
	if k.at == insertTime && !f.markers.rows.has(k.row) {
		return nil
	}
	row, n, err := d.Lookup(f.keyOf(k.row))
	if err != nil || n == 0 {
		return err
	}
	var times []Timestamp
	inserted := func(i int) Timestamp {
		if err == nil {
			times, err = d.AppendInsertTimes(times[:0], row+i, row+i+1)
		}
		if err != nil {
			return endOfTime
		}
		return times[0]
	}
	i := sort.Search(n-1, func(i int) bool { return inserted(i) >= insertTime })
	for ; i < n && inserted(i) == insertTime; i++ {
		if marked := d.recent.set(uint32(row+i), k.at); marked {
			break
		}
	}
	return err
}

// applyLateDeletions applies the deletions since the Freeze to the DiskRowSet that replaces f.
func (t *Tablet) applyLateDeletions(f *frozenRowSet, fresh *diskRowSet, late []deletion, rowOf []uint32) error {
	if fresh == nil {
		return nil
	}
	for _, k := range late {
		if err := f.markDeleted(fresh, k, rowOf); err != nil {
			return err
		}
	}
	return nil
}
