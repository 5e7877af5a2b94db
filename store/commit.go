package store

// Commits a flush: renames its files, updates the manifest, and swaps the in-memory state.

import (
	"context"
	"fmt"
	"path"
	"slices"
	"sort"

	"nyala/offsets/assert"
	"nyala/store/internal/deletion"
	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
)

// executeCommit executes the oldest waiting Commit, always in this order: write and sync the files,
// rename them and sync the directory, append and sync the manifest, swap the in-memory state, and
// allow the log to be truncated. If a step before the swap fails, nothing visible has changed, and
// all steps are retried.
func (t *Tablet) executeCommit(ctx context.Context, commit waitingCommit, generation int) error {
	// A Restore since the command was queued has replaced the state that it refers to.
	state := t.stateNow()
	if state.generation != generation {
		return nil
	}
	defer t.files.MarkDirty() // it may leave temporary files

	// Compacts and Offloads wait in the same queue, so that all manifests are written in log order.
	if commit.compact != nil {
		if state.ignoresInputOf(&commit) {
			t.failUntilCopied(commit.index)
			return nil
		}
		return t.executeCompact(ctx, commit, generation)
	}
	if commit.offload != nil {
		return t.executeOffload(ctx, commit, generation)
	}

	i := slices.IndexFunc(state.frozen, func(f *frozenRowSet) bool { return f.freeze == commit.freeze })
	assert.That(i >= 0, "store: tablet %d: commit of freeze %d, which matches no frozen MemRowSet", t.spec.ID, commit.freeze)
	frozen := state.frozen[i]

	// The checksums are compared first, because obtain relies on the local order of the rows only
	// if they match.
	if err := t.compare(frozen, &commit); err != nil {
		return err
	}
	files, err := t.obtain(ctx, frozen, &commit)

	// After a rowset was given up, a replica that differs may have decided later writes differently
	// too. So it needs a copy of the tablet, whether or not it has obtained the files.
	if t.differsWithoutRowSet() {
		t.failUntilCopied(commit.freeze)
		return nil
	}
	if err != nil {
		return err
	}

	done, err := t.commitFlush(frozen, commit, generation, files)
	if err != nil && unusable(err) {
		frozen.encoded, frozen.copied = nil, false // the files are missing or damaged, so recreate them
	}
	if err != nil || !done {
		return err
	}

	// The log may be truncated only now, because the rows are in files that a durable manifest
	// lists.
	t.log.Info("flush committed", "job", commit.freeze, "index", commit.index, "rowsets", len(commit.added))
	if t.manager.options.Durable != nil {
		t.manager.options.Durable(t.spec.ID)
		t.manager.reached(LogReleased)
	}
	return nil
}

// commitFlush renames the files, and adds them to the manifest and the in-memory state. done is
// false if a concurrent Restore has replaced the state.
func (t *Tablet) commitFlush(frozen *frozenRowSet, commit waitingCommit, generation int, files obtained) (done bool, err error) {
	// Restore also holds the directory's lock, so the generation cannot change after this check.
	t.files.Lock()
	defer t.files.Unlock()
	state := t.stateNow()
	if state.generation != generation {
		return false, nil
	}

	// A rowset that was given up before the Freeze leaves the manifest now. Earlier records have
	// some of its keys, so the manifest's file is closed, which makes the next record replace it.
	disks := slices.DeleteFunc(slices.Clone(state.disks), func(d *disk.RowSet) bool { return state.isDroppedBefore(d.ID, frozen.freeze) })
	if len(disks) < len(state.disks) {
		if err := t.manifest.Close(); err != nil {
			return false, fmt.Errorf("store: tablet %d: manifest: %w", t.spec.ID, err)
		}
	}

	// The files get their final names before a manifest lists them. A flush may have no rows to
	// write.
	var fresh *disk.RowSet
	if len(commit.added) > 0 {
		if fresh, err = t.adopt(frozen, commit.added[0], files); err != nil {
			return false, err
		}
		defer fresh.Release()
		disks = append(disks, fresh)
	}

	// Apply keeps deleting rows of the frozen MemRowSet. Carrying those deletions over may read the
	// new files, so most of it is done here, while Apply can run.
	t.lockTurn()
	late := frozen.late
	t.unlockTurn()
	if err := frozen.applyLateDeletions(fresh, late, files.rowOf); err != nil {
		return false, err
	}

	// The manifest describes the tablet as of the Freeze, because a restart replays the log from
	// there.
	saved := frozen.manifest
	saved.Committed = commit.index
	saved.DeletionFiles = state.saved.DeletionFiles || commit.deletionFiles
	next, err := t.save(&saved, disks, t.newDeletionJob(commit.index, saved.Timestamp))
	if err != nil {
		return false, err
	}

	// The remaining deletions are carried over while Apply is blocked, so that the swap loses none.
	err = t.swapRowSets(next, frozen, func() error { return frozen.applyLateDeletions(fresh, frozen.late[len(late):], files.rowOf) })
	return true, err
}

// replacement is a manifest that is durable, but not yet the tablet's state in memory.
type replacement struct {
	saved   *manifest.Manifest
	disks   []*disk.RowSet // held for the tablet
	changed []*disk.RowSet // those of disks that are new versions
	files   map[string]manifest.File
}

func (t *Tablet) newDeletionJob(index uint64, upTo Timestamp) *disk.DeletionJob {
	temporary := path.Join(t.dir, manifest.BaseName(index)+flushSuffix+manifest.DeletionsSuffix)
	return disk.NewDeletionJob(t.fs, temporary, index, upTo)
}

// save finishes the deletion file of a Commit or Compact, and writes the manifest. The caller holds
// the directory's lock.
func (t *Tablet) save(saved *manifest.Manifest, disks []*disk.RowSet, job *disk.DeletionJob) (r replacement, err error) {
	defer job.Close()
	if saved.DeletionFiles {
		if err := job.Store(disks); err != nil {
			return r, err
		}
		if err := job.Commit(); err != nil {
			return r, err
		}
	}
	r = replacement{saved: saved, disks: job.Versions(disks)}
	for i, d := range r.disks {
		if d != disks[i] {
			r.changed = append(r.changed, d)
		}
	}
	m := withRowSets(saved, r.disks)
	r.files = m.Files()
	err = t.manifest.Add(m)
	t.files.List(r.files, err)
	if err != nil {
		disk.ReleaseAll(r.disks)
	}
	return r, err
}

// swapRowSets makes r the state in memory, without the flushed MemRowSet, which may be nil. It first
// calls carryRest, which carries the last deletions over while Apply is blocked.
func (t *Tablet) swapRowSets(r replacement, flushed *frozenRowSet, carryRest func() error) error {
	// Apply is blocked until the swap, or it could delete a row in a rowset that is being replaced.
	t.lockTurn()
	err := carryRest()

	// The deletions up to the manifest's timestamp are in runs now, so their memory can be freed.
	for _, d := range r.changed {
		d.Recent = d.Recent.After(d.Rows, r.saved.Timestamp)
	}

	// Readers keep copies of the state, so its slices are replaced instead of modified. The
	// manifest is durable, so the swap happens even if a deletion was lost. The tablet then stops,
	// because it would otherwise serve a deleted row.
	state := &t.mu.state
	index := r.saved.Committed
	usageBefore := state.usage()
	oldDisks := state.disks
	t.mu.Lock()
	state.frozen = slices.DeleteFunc(slices.Clone(state.frozen), func(o *frozenRowSet) bool { return o == flushed })
	state.waiting = slices.DeleteFunc(slices.Clone(state.waiting), func(o waitingCommit) bool { return o.index == index })
	state.committed = index
	state.durable = r.saved.Durable
	state.saved = r.saved
	state.setRowSets(r.disks, r.files)
	if err != nil {
		state.failed = fmt.Errorf("store: tablet %d: commit at %d: cannot carry deletions over: %w", t.spec.ID, index, err)
	}
	t.notifyLocked()
	t.mu.Unlock()

	// The usage is read before turn is released, or it would include the next entry.
	t.manager.budget.Add(state.usage().Minus(usageBefore))
	if flushed != nil {
		flushed.Release()
	}
	t.unlockTurn()

	// Releasing these may close files, which Apply need not wait for.
	disk.ReleaseAll(oldDisks)
	if flushed != nil {
		flushed.spill.Load().Release()
	}

	t.manager.reached(Swapped)
	if err != nil {
		t.reportFailure()
	}
	return err
}

// adopt renames the files to their final names, opens them, and applies the deletions up to the
// Freeze.
func (t *Tablet) adopt(f *frozenRowSet, a manifest.Added, files obtained) (*disk.RowSet, error) {
	opened, err := t.nameAndOpen([]manifest.Added{a}, []string{manifest.BaseName(a.ID) + files.suffix})
	if err != nil {
		return nil, err
	}
	d := opened[0]
	d.Ranges.Divide(f.columns())
	f.Deletions.Each(f.Rows, f.manifest.Timestamp, func(row uint32, at Timestamp) {
		if e := f.markDeleted(d, deletion.Row{Number: row, At: at}, files.rowOf); e != nil {
			err = e
		}
	})
	if err != nil {
		d.Release()
		return nil, err
	}
	return d, nil
}

// nameAndOpen durably renames DiskRowSets from these temporary base names, and opens them.
func (t *Tablet) nameAndOpen(fresh []manifest.Added, temporary []string) (disks []*disk.RowSet, _ error) {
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
		d, err := t.source.Open(manifest.NewListing(a), t.Schema())
		if err != nil {
			disk.ReleaseAll(disks)
			return nil, err
		}
		disks = append(disks, d)
	}
	return disks, nil
}

func (t *Tablet) rename(a manifest.Added, temporary string) error {
	for i, name := range a.Names() {
		temp := path.Join(t.dir, temporary+path.Ext(name))
		final := path.Join(t.dir, name)
		if _, err := t.fs.Stat(temp); isMissing(err) { // an earlier attempt may have renamed it
			if err := verifyFile(t.fs, final, a.Files()[i]); err != nil {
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
func (f *frozenRowSet) markDeleted(d *disk.RowSet, deleted deletion.Row, rowOf []uint32) error {
	if rowOf != nil {
		if row := rowOf[deleted.Number]; row != noRow {
			d.Recent.Set(row, deleted.At)
		}
		return nil
	}

	insertTime := f.InsertTime(deleted.Number)
	if deleted.At == insertTime && !f.MarkerTimes.Has(deleted.Number) {
		return nil
	}

	// The versions of a key are adjacent in the file, in the order of their insert times. A read
	// error ends both the search and the loop, because no row has EndOfTime.
	first, count, err := d.Lookup(f.KeyOf(deleted.Number, f.schema))
	if err != nil || count == 0 {
		return err
	}
	var times []Timestamp
	inserted := func(i int) Timestamp {
		if err == nil {
			times, err = d.AppendInsertTimes(times[:0], first+i, first+i+1)
		}
		if err != nil {
			return deletion.EndOfTime
		}
		return times[0]
	}

	// A marker and a row may share the insert time, so the first that is not marked yet is the one.
	i := sort.Search(count-1, func(i int) bool { return inserted(i) >= insertTime })
	for ; i < count && inserted(i) == insertTime; i++ {
		if marked := d.Recent.Set(uint32(first+i), deleted.At); marked {
			break
		}
	}
	return err
}

// applyLateDeletions applies the deletions since the Freeze to the DiskRowSet that replaces f.
func (f *frozenRowSet) applyLateDeletions(fresh *disk.RowSet, late []deletion.Row, rowOf []uint32) error {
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
