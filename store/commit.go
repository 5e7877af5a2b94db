package store

// Files get their names, the manifest names them, memory is swapped.

import (
	"context"
	"fmt"
	"path"
	"slices"

	"nyala/offsets/assert"
	"nyala/store/rowset"
)

// carryOut does what the oldest waiting Commit says. The order never changes: files written and
// synced, their names synced, the manifest appended and synced, memory swapped, the log told that
// it may be cut. If a step before the swap fails, nothing has changed for anybody, and all of it is
// tried again.
func (t *Tablet) carryOut(ctx context.Context, w waitingCommit, generation int) error {
	t.mu.RLock()
	i := slices.IndexFunc(t.mu.frozen, func(f *frozenRowSet) bool { return f.freeze == w.freeze })
	var f *frozenRowSet
	if i >= 0 {
		f = t.mu.frozen[i]
	}
	same := t.mu.generation == generation
	t.mu.RUnlock()
	if !same {
		return nil
	}
	if w.compact != nil {
		return t.carryOutCompact(ctx, w, generation)
	}
	assert.That(f != nil, "store: tablet %d: commit of freeze %d, which no frozen MemRowSet has", t.spec.ID, w.freeze)
	t.compare(f, &w)
	files, err := t.obtain(ctx, f, &w)
	if err != nil {
		return err
	}
	done, err := t.commitFlush(f, w, generation, files)
	if err != nil && unusable(err) {
		f.encoded, f.copied = nil, false // the files are gone or damaged: they are made again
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

// tempName is the name of file i of a rowset (0 Parquet, 1 keys) before it counts.
func tempName(id uint64, suffix string, i int) string {
	return baseName(id) + suffix + [2]string{rowset.ParquetSuffix, rowset.KeysSuffix}[i]
}

// commitFlush gives the files their names, and puts them into the manifest and into memory. done is
// false if a Restore has replaced the tablet's state meanwhile.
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
	late := f.late // most deaths; swap takes the rest, while Apply waits
	t.unlockTurn()
	if err := t.buryLate(f, fresh, late, files.rowOf); err != nil {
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

// adopt gives the files their final names and opens them, with the deaths up to the Freeze.
func (t *Tablet) adopt(f *frozenRowSet, a added, files obtained) (*diskRowSet, error) {
	d, err := t.nameAndOpen(a, [2]string{tempName(a.id, files.suffix, 0), tempName(a.id, files.suffix, 1)})
	if err != nil {
		return nil, err
	}
	d.ranges.divide(f.batches)
	f.deaths.each(f.rows, f.manifest.timestamp, func(row uint32, at Timestamp) {
		if e := f.bury(d, death{row, at}, files.rowOf); e != nil {
			err = e
		}
	})
	if err != nil {
		d.release()
		return nil, err
	}
	return d, nil
}

// nameAndOpen gives the files of a DiskRowSet their final names, durably, and opens it.
func (t *Tablet) nameAndOpen(a added, temporary [2]string) (*diskRowSet, error) {
	t.manager.reached(Renaming)
	for i, name := range a.names() {
		temp := path.Join(t.dir, temporary[i])
		final := path.Join(t.dir, name)
		t.manager.leaving.keep(final)
		if _, err := t.fs.Stat(temp); err != nil {
			if size, err := t.fs.Stat(final); err == nil && size == a.files()[i].size {
				continue // renamed by an attempt before
			}
		}
		if err := t.fs.Rename(temp, final); err != nil {
			return nil, fmt.Errorf("store: name files: %w", err)
		}
	}
	t.manager.reached(Renamed)
	if err := t.fs.SyncDir(t.dir); err != nil {
		return nil, fmt.Errorf("store: name files: %w", err)
	}
	t.manager.reached(DirectorySynced)
	d, err := openDisk(t.fs, t.dir, manifestRowSet{added: a})
	if err != nil {
		return nil, err
	}
	t.guard(d)
	return d, nil
}

// bury marks a row of f as dead in the DiskRowSet d. rowOf says which row of the file it is, if
// this replica has encoded or sorted the rows. Otherwise its key and its birth tell. A row that
// died in the entry that brought it is in no file, and is left out: the row that replaced it has
// the same key and birth.
func (f *frozenRowSet) bury(d *diskRowSet, k death, rowOf []uint32) error {
	if rowOf != nil {
		if row := rowOf[k.row]; row != noRow {
			d.deaths.set(row, k.at)
		}
		return nil
	}
	birth := f.birth(k.row)
	if k.at == birth {
		return nil
	}
	row, n, err := d.Lookup(f.keys.At(int(k.row)))
	for i := row; i < row+n; i++ {
		if d.Birth(i) == birth {
			d.deaths.set(uint32(i), k.at)
		}
	}
	return err
}

// buryLate marks the rows that died since the Freeze in the DiskRowSet that replaces f.
func (t *Tablet) buryLate(f *frozenRowSet, fresh *diskRowSet, late []death, rowOf []uint32) error {
	if fresh == nil {
		return nil
	}
	for _, k := range late {
		if err := f.bury(fresh, k, rowOf); err != nil {
			return err
		}
	}
	return nil
}

// replacement is what changes in the tablet's state when a flush is committed.
type replacement struct {
	fresh *diskRowSet // nil: no row was left
	disks []*diskRowSet
	saved *manifest
}

// swap puts the DiskRowSet in the place of the frozen MemRowSet. Of the late deaths the first
// buried ones are carried over already; the others follow here, while nothing is applied.
func (t *Tablet) swap(f *frozenRowSet, w waitingCommit, r replacement, rowOf []uint32, buried int) error {
	t.lockTurn()
	defer t.unlockTurn()
	err := t.buryLate(f, r.fresh, f.late[buried:], rowOf)
	s := &t.mu.state
	before := s.usage()
	t.mu.Lock()
	s.frozen = slices.DeleteFunc(slices.Clone(s.frozen), func(o *frozenRowSet) bool { return o == f })
	s.waiting = slices.DeleteFunc(slices.Clone(s.waiting), func(o waitingCommit) bool { return o.index == w.index })
	s.disks, s.committed, s.durable, s.saved = r.disks, w.index, r.saved.durable, r.saved
	s.resident = residentBytes(r.disks) + s.directory.bytes()
	if err != nil {
		s.failed = fmt.Errorf("store: tablet %d: commit at %d: deaths not carried over to rowset %d: %w", t.spec.ID, w.index, w.freeze, err)
	}
	t.notifyLocked()
	t.mu.Unlock()
	t.manager.budget.add(s.usage().minus(before))
	f.release()
	if err != nil {
		t.tellFailed()
	}
	return err
}
