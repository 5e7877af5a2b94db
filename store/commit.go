package store

// Commits a flush: renames its files, updates the manifest, and swaps the in-memory state.

import (
	"context"
	"fmt"
	"path"
	"slices"

	"nyala/offsets/assert"
	"nyala/store/rowset"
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
	if w.compact != nil {
		return t.executeCompact(ctx, w, generation)
	}
	i := slices.IndexFunc(s.frozen, func(f *frozenRowSet) bool { return f.freeze == w.freeze })
	assert.That(i >= 0, "store: tablet %d: commit of freeze %d, which matches no frozen MemRowSet", t.spec.ID, w.freeze)
	f := s.frozen[i]
	t.compare(f, &w)
	files, err := t.obtain(ctx, f, &w)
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

// tempName returns the name of file i of a rowset (0 Parquet, 1 keys) before it is committed.
func tempName(id uint64, suffix string, i int) string {
	return baseName(id) + suffix + [2]string{rowset.ParquetSuffix, rowset.KeysSuffix}[i]
}

// commitFlush renames the files, and adds them to the manifest and the in-memory state. done is
// false if a concurrent Restore has replaced the state.
func (t *Tablet) commitFlush(f *frozenRowSet, w waitingCommit, generation int, files obtained) (done bool, err error) {
	t.lockDisk()
	defer t.unlockDisk()
	t.mu.RLock()
	same, disks := t.mu.generation == generation, t.mu.disks
	t.mu.RUnlock()
	if !same {
		return false, nil
	}
	var fresh *diskRowSet
	if len(w.added) > 0 {
		if fresh, err = t.adopt(f, w.added[0], files); err != nil {
			return false, err
		}
		disks = append(slices.Clip(disks), fresh)
	}
	t.lockTurn()
	late := f.late // most deletions; swap handles the rest while Apply is blocked
	t.unlockTurn()
	if err := t.applyLateDeletions(f, fresh, late, files.rowOf); err != nil {
		fresh.release()
		return false, err
	}
	saved := f.manifest // the state as of the Freeze
	saved.committed = w.index
	if err := t.manifest.add(&saved, disks); err != nil {
		if fresh != nil {
			fresh.release()
		}
		return false, err
	}
	err = t.swap(f, w, replacement{fresh, disks, &saved}, files.rowOf, len(late))
	t.manager.reached(Swapped)
	return true, err
}

// adopt renames the files to their final names, opens them, and applies the deletions up to the
// Freeze.
func (t *Tablet) adopt(f *frozenRowSet, a added, files obtained) (*diskRowSet, error) {
	d, err := t.nameAndOpen(a, [2]string{tempName(a.id, files.suffix, 0), tempName(a.id, files.suffix, 1)})
	if err != nil {
		return nil, err
	}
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

// nameAndOpen durably renames the files of a DiskRowSet to their final names, and opens it.
func (t *Tablet) nameAndOpen(a added, temporary [2]string) (*diskRowSet, error) {
	t.manager.reached(Renaming)
	for i, name := range a.names() {
		temp := path.Join(t.dir, temporary[i])
		final := path.Join(t.dir, name)
		t.manager.obsolete.keep(final)
		if _, err := t.fs.Stat(temp); err != nil {
			if size, err := t.fs.Stat(final); err == nil && size == a.files()[i].size {
				continue // renamed by an earlier attempt
			}
		}
		if err := t.fs.Rename(temp, final); err != nil {
			return nil, fmt.Errorf("store: rename files: %w", err)
		}
	}
	t.manager.reached(Renamed)
	if err := t.fs.SyncDir(t.dir); err != nil {
		return nil, fmt.Errorf("store: rename files: %w", err)
	}
	t.manager.reached(DirectorySynced)
	d, err := openDisk(t.fs, t.dir, manifestRowSet{added: a})
	if err != nil {
		return nil, err
	}
	t.guard(d)
	d.UseCache(&t.manager.budget.cache)
	return d, nil
}

// markDeleted marks a row of f as deleted in the DiskRowSet d. If this replica has encoded or
// sorted the rows, rowOf maps it to its row in the file. Otherwise it is found by key and insert
// time. A row deleted by the entry that inserted it is not in the file, and must be skipped: its
// replacement has the same key and insert time. Delete markers are in the file. They precede such
// a replacement there, and are marked before it.
func (f *frozenRowSet) markDeleted(d *diskRowSet, k deletion, rowOf []uint32) error {
	if rowOf != nil {
		if row := rowOf[k.row]; row != noRow {
			d.deletions.set(row, k.at)
		}
		return nil
	}
	insertTime := f.insertTime(k.row)
	if k.at == insertTime && !f.markers.rows.has(k.row) {
		return nil
	}
	row, n, err := d.Lookup(f.keys.At(int(k.row)))
	for i := row; i < row+n; i++ {
		if d.Birth(i) == insertTime && d.deletions.set(uint32(i), k.at) {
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

// replacement is the change to the tablet's state when a flush is committed.
type replacement struct {
	fresh *diskRowSet // nil if no rows remain
	disks []*diskRowSet
	saved *manifest
}

// swap replaces the frozen MemRowSet with the DiskRowSet. carried is the number of late deletions
// that are already applied. The rest are applied here, while Apply is blocked.
func (t *Tablet) swap(f *frozenRowSet, w waitingCommit, r replacement, rowOf []uint32, carried int) error {
	t.lockTurn()
	defer t.unlockTurn()
	err := t.applyLateDeletions(f, r.fresh, f.late[carried:], rowOf)
	s := &t.mu.state
	before := s.usage()
	t.mu.Lock()
	s.frozen = slices.DeleteFunc(slices.Clone(s.frozen), func(o *frozenRowSet) bool { return o == f })
	s.waiting = slices.DeleteFunc(slices.Clone(s.waiting), func(o waitingCommit) bool { return o.index == w.index })
	s.disks, s.committed, s.durable, s.saved = r.disks, w.index, r.saved.durable, r.saved
	s.resident = residentBytes(r.disks) + s.directory.bytes()
	if err != nil {
		s.failed = fmt.Errorf("store: tablet %d: commit at %d: cannot carry deletions over to rowset %d: %w",
			t.spec.ID, w.index, w.freeze, err)
	}
	t.notifyLocked()
	t.mu.Unlock()
	t.manager.budget.add(s.usage().minus(before))
	f.release()
	if err != nil {
		t.reportFailure()
	}
	return err
}
