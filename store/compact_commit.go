package store

// Executes a Compact on a replica: obtains the outputs, and swaps them in.

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path"
	"slices"

	"nyala/offsets/assert"
	"nyala/store/rowset"
)

// compactLocked queues a Compact for the tablet's goroutine, if all its inputs exist according to
// the log.
func (t *Tablet) compactLocked(body []byte, r Result) Result {
	s := &t.mu.state
	if r.Index <= s.committed {
		return r // already executed before the restart
	}
	c, err := parseCompact(body)
	switch {
	case err != nil, len(c.removed) == 0, len(c.added) > 1 && c.fileRows == 0, len(c.added) > outputsMax, c.schema > s.schema.Version:
		r.Outcome = Malformed
	case !s.haveRowSets(c.removed):
		r.Outcome = Superseded
	default:
		for i := range c.added {
			c.added[i].id = outputID(r.Index, i)
		}
		s.waiting = append(slices.Clip(s.waiting), waitingCommit{index: r.Index, compact: &c})
	}
	return r
}

// haveRowSets reports whether all these rowsets will exist once the waiting commands are executed.
func (s *state) haveRowSets(ids []uint64) bool {
	there := map[uint64]bool{}
	for _, d := range s.disks {
		there[d.id] = !s.isDroppedBefore(d.id, math.MaxUint64)
	}
	for _, w := range s.waiting {
		if w.compact != nil {
			for _, id := range w.compact.removed {
				delete(there, id)
			}
		}
		for _, a := range w.outputs() {
			there[a.id] = true
		}
	}
	for _, id := range ids {
		if !there[id] {
			return false
		}
		delete(there, id) // reject a rowset that is listed twice
	}
	return true
}

// executeCompact executes a Compact in the same order as executeCommit: write and sync the files,
// rename them and sync the directory, sync the manifest, and swap the in-memory state. If a step
// before the swap fails, nothing visible has changed, and all steps are retried.
func (t *Tablet) executeCompact(ctx context.Context, w waitingCommit, generation int) error {
	var inputs []*diskRowSet
	t.mu.RLock()
	if t.mu.generation == generation {
		inputs = t.mu.holdRowSets(w.compact.removed)
		assert.That(inputs != nil, "store: tablet %d: an input of the compaction at %d does not exist", t.spec.ID, w.index)
	}
	t.mu.RUnlock()
	if inputs == nil {
		return nil
	}
	defer releaseAll(inputs)
	bases, release := t.ownOutputs(w.compact)
	defer release()
	if bases == nil {
		var err error
		if bases, err = t.obtainCompacted(ctx, w, inputs); err != nil {
			return err
		}
	}
	t.lockDisk()
	defer t.unlockDisk()
	if t.stateNow().generation != generation {
		return nil
	}
	outputs, err := t.nameAndOpen(w.compact.added, bases)
	if err == nil {
		err = t.commitCompact(ctx, w, inputs, outputs)
		releaseAll(outputs)
	}
	if (err == nil || unusable(err)) && t.compacted.matches(w.compact) {
		t.discardCompactedLocked()
	}
	return err
}

// commitCompact replaces the inputs with the outputs. The caller holds disk.
func (t *Tablet) commitCompact(ctx context.Context, w waitingCommit, inputs, outputs []*diskRowSet) error {
	s := t.stateNow()
	saved := *s.saved
	saved.committed = w.index
	c := &carry{tablet: t, inputs: inputs, outputs: outputs, job: t.newDeletionJob(w.index, saved.timestamp)}
	defer c.job.close()
	c.track(true)
	defer c.track(false)
	if err := c.byPosition(ctx, w.compact.horizon); err != nil {
		return err
	}
	if slices.ContainsFunc(inputs, func(d *diskRowSet) bool { return d.anyDeadBy(w.compact.horizon) }) {
		// The next record then replaces the file, whose earlier records may have the keys of dropped rows.
		if err := t.manifest.close(); err != nil {
			return fmt.Errorf("store: tablet %d: manifest: %w", t.spec.ID, err)
		}
	}
	after := slices.DeleteFunc(slices.Clone(s.disks), func(d *diskRowSet) bool { return slices.Contains(inputs, d) })
	next, err := t.save(&saved, append(after, outputs...), c.job)
	if err != nil {
		return err
	}
	c.outputs = next.disks[len(after):]
	t.lockTurn()
	late := c.takeLate() // most deletions; the rest are applied while Apply is blocked
	t.unlockTurn()
	early := c.byKey(late)
	t.leaseReplaced(inputs)
	err = t.swapRowSets(next, nil, func() error { return cmp.Or(early, c.finish()) })
	t.manager.compactedBytes.Add(filesOf(outputs).Bytes)
	t.log.Info("compaction committed", "index", w.index, "removed", w.compact.removed, "rowsets", len(next.disks))
	return err
}

// rowSets returns the DiskRowSets with these ids, or nil if one is missing.
func (s *state) rowSets(ids []uint64) (disks []*diskRowSet) {
	for _, id := range ids {
		i := slices.IndexFunc(s.disks, func(d *diskRowSet) bool { return d.id == id })
		if i < 0 {
			return nil
		}
		disks = append(disks, s.disks[i])
	}
	return disks
}

// holdRowSets is rowSets for a caller that holds mu, and will release them.
func (s *state) holdRowSets(ids []uint64) []*diskRowSet {
	disks := s.rowSets(ids)
	for _, d := range disks {
		d.hold()
	}
	return disks
}

// ownOutputs returns the base names of c's outputs if this node has written them, and otherwise nil.
// They stay until release is called.
func (t *Tablet) ownOutputs(c *compactCommand) (bases []string, release func()) {
	t.lockDisk()
	defer t.unlockDisk()
	own := t.compacted
	if !own.matches(c) {
		return nil, func() {}
	}
	for _, base := range own.bases {
		t.files.use(temporaryNames(base)...)
	}
	return own.bases, func() { own.release(t.files) }
}

// matches reports whether c, which may be nil, has the files of a command.
func (c *compaction) matches(o *compactCommand) bool {
	return c != nil && slices.Equal(c.removed, o.removed) && sameFiles(c.added, o.added)
}

func sameFiles(a, b []added) bool {
	return slices.EqualFunc(a, b, func(a, b added) bool { return a.files() == b.files() })
}

// obtainCompacted gets the outputs that another node wrote, and returns their temporary base names.
// A replica copies them. It writes them itself if it cannot copy them in time, and once in checkEvery
// compactions to compare them.
func (t *Tablet) obtainCompacted(ctx context.Context, w waitingCommit, inputs []*diskRowSet) ([]string, error) {
	want := w.compact.added
	if len(want) == 0 {
		return nil, nil
	}
	alone, step := t.manager.options.Fetch == nil, t.followerPace(ctx)
	var written, copied []string
	complete := !alone && !t.checks(w.index)
	for _, a := range want {
		written, copied = append(written, baseName(a.id)+flushSuffix), append(copied, baseName(a.id)+fetchSuffix)
		if complete {
			complete = t.copyFiles(ctx, w.index, a, step)
		}
	}
	if complete {
		return copied, nil
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := acquire(ctx, t.manager.repeatSlot); err != nil {
		return nil, err
	}
	name := func(i int) string { return baseName(outputID(w.index, i)) + flushSuffix }
	own, err := t.mergeFiles(ctx, inputs, w.compact, &compactor{step: step}, name)
	<-t.manager.repeatSlot
	if err != nil || sameFiles(own, want) {
		return written, err
	}
	if alone {
		return nil, fmt.Errorf("store: tablet %d: compaction at %d: got files %v, want %v, and there is no other replica to copy them from",
			t.spec.ID, w.index, own, want)
	}
	for i, a := range want {
		if err := t.fetchRowSet(ctx, t.manager.options.Fetch, a); err != nil {
			return nil, err
		}
		same, err := rowset.SameRows(t.fs, path.Join(t.dir, written[i]), path.Join(t.dir, copied[i]))
		if err != nil || !same || len(own) != len(want) {
			t.differs(w.index, "compacted files", fmt.Sprint(own), fmt.Sprint(want))
		}
	}
	return copied, nil
}
