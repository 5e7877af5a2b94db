package store

// Compacts several DiskRowSets into one, and proposes the result.

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"nyala/internal/wait"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// A compaction combines several DiskRowSets into one. This reduces the number of files, speeds up
// lookups, and reclaims the space of dead rows. It works like a flush whose input is files. The
// leader writes the files, one compaction at a time per node, and proposes a Compact that
// identifies them. Each replica then executes it (compact_commit.go).
//
// These rules keep the replicas identical:
//
//   - Rows are dropped if they were dead at the horizon of the last committed flush, which the
//     command records. A later horizon seems equally safe, because no reader may read below it. But
//     an entry that is replayed after a restart may need to find such a row alive.
//   - A Compact is superseded unless all its inputs exist according to the log, because two leaders
//     may compact the same ones. A replica's disk cannot decide this: the replica may still be
//     copying files that the log already lists.
//   - A Compact does not advance the durable index. The manifest contains the deletions up to that
//     index, as after a flush.
const (
	// compactedName is the base name of the files that the leader writes.
	compactedName = "compacted"
	// compactRetryDelay is how long this node waits before it retries a failed compaction.
	compactRetryDelay = time.Minute
)

// compactFiles compacts the tablets that this node leads, one at a time. Manager.run waits for it.
func (m *Manager) compactFiles(ctx context.Context) {
	var pace compactPacer
	w := compactor{step: func() { pace.step(ctx) }}
	failed := map[ID]time.Time{}
	for wait.Sleep(ctx, tick); ctx.Err() == nil; wait.Sleep(ctx, tick) {
		for t := m.nextCompaction(failed); t != nil && ctx.Err() == nil; t = m.nextCompaction(failed) {
			pace = newCompactPacer(t)
			done, err := t.compactOnce(ctx, &w)
			t.setCompactFault(err)
			t.attempted(WorkCompact, err)
			if err != nil && ctx.Err() == nil {
				t.log.Warn("compaction failed", "error", err, "again", compactRetryDelay)
				failed[t.spec.ID] = time.Now()
			}
			if !done {
				break
			}
		}
		w.writer = nil // its buffers take several MiB
	}
}

// nextCompaction returns the tablet with the most DiskRowSets among those that are due for
// compaction, or nil. A purge has priority.
func (m *Manager) nextCompaction(failed map[ID]time.Time) *Tablet {
	if !m.options.Merges() {
		return nil
	}
	var next *Tablet
	most := 0
	for _, t := range m.Tablets() {
		at, hasFailed := failed[t.spec.ID]
		if hasFailed && t.compactFault.Load() != nil && !t.leads() {
			t.attempted(WorkCompact, nil) // the new leader compacts it
		}
		if hasFailed && time.Since(at) < compactRetryDelay {
			continue
		}
		if s := t.stateNow(); s.purging() && t.leads() && len(t.dueCompaction()) > 0 {
			return t
		}
		if n := len(t.diskRowSets()); n > most && t.leads() && len(t.dueCompaction()) > 0 {
			next, most = t, n
		}
	}
	return next
}

func (t *Tablet) diskRowSets() []*diskRowSet {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.disks
}

// dueCompaction returns the DiskRowSets to compact now. It returns none while Commits are waiting,
// files are damaged, or memory or disk space is short.
func (t *Tablet) dueCompaction() []*diskRowSet {
	s := t.stateNow()
	if s.failed != nil || len(s.waiting) > 0 || len(s.damagedFiles) > 0 {
		return nil
	}
	disks := s.pick(t.isFinal(&s))
	if len(disks) == 0 || !t.hasCapacityFor(disks) {
		return nil
	}
	return disks
}

// pick is pickCompaction, and in a final tablet also selects the rowsets with dropped columns.
// The rowsets of a purge come first.
func (s *state) pick(final bool) []*diskRowSet {
	if disks := s.pickPurged(); disks != nil {
		return disks
	}
	if disks := pickCompaction(s.disks, s.saved.horizon, final); disks != nil || !final {
		return disks
	}
	return pickDropped(s.disks, s.durableSchema())
}

// hasCapacityFor reports whether there is enough memory to compact disks, and twice their size in
// free disk space. The old and new files coexist, and flushes need space too.
func (t *Tablet) hasCapacityFor(disks []*diskRowSet) bool {
	inputs, _ := mergeInputs(disks, 0)
	space, err := vfs.SpaceOf(t.fs, t.dir)
	return t.hasMemoryFor(rowset.MergeBytes(inputs)) && (err != nil || space.Free >= 2*filesOf(disks).Bytes)
}

// hasMemoryFor reports whether a compaction may use n bytes. New rows have priority, but on a small
// node they may fill the memory indefinitely. Once the tablet has too many files or a purge, the
// compaction runs anyway, and rows are flushed to free memory.
func (t *Tablet) hasMemoryFor(n int64) bool {
	m := t.manager
	if s := t.stateNow(); t.smallFiles() > compactBehind || s.purging() {
		u := m.budget.Usage()
		return m.canReserve(n - u.Rows - u.Acquired)
	}
	return !m.budget.underPressure() && m.canReserve(n)
}

// isFinal reports whether the tablet is closed or has had no writes for finalAfter.
func (t *Tablet) isFinal(s *state) bool {
	if s.closed != 0 {
		return true
	}
	if len(s.batches) > 0 || len(s.frozen) > 0 {
		return false
	}
	newest := Timestamp(0)
	for _, d := range s.disks {
		_, inserted := d.Births()
		newest = max(newest, inserted)
	}
	return t.manager.options.Now().UnixMicro()-newest > finalAfter.Microseconds()
}

// compactOnce writes the files of one compaction and proposes it. If the proposal fails, the files
// are kept, because the Compact may be in the log. done is false if there was nothing to do.
func (t *Tablet) compactOnce(ctx context.Context, w *compactor) (done bool, err error) {
	if err := t.manager.lockCompactions(ctx); err != nil {
		return false, err
	}
	defer t.manager.unlockCompactions()
	disks := t.dueCompaction()
	if len(disks) == 0 {
		return false, nil
	}
	_, err = t.compactThese(ctx, disks, w)
	return err == nil, err
}

// compactThese compacts disks into one DiskRowSet, proposes it, and returns the result of the
// Compact.
func (t *Tablet) compactThese(ctx context.Context, disks []*diskRowSet, w *compactor) (r Result, err error) {
	c, err := t.compact(ctx, disks, w)
	if err != nil || c == nil {
		return r, err
	}
	t.manager.reached(CompactProposing)
	return t.propose(ctx, c.entry())
}

// lockCompactions waits until no other compaction runs on the node.
func (m *Manager) lockCompactions(ctx context.Context) error {
	select {
	case m.compactionSlot <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (m *Manager) unlockCompactions() { <-m.compactionSlot }

// compact writes disks as one DiskRowSet under a temporary name. It returns nil if the tablet's
// state was replaced concurrently.
func (t *Tablet) compact(ctx context.Context, disks []*diskRowSet, w *compactor) (*compactCommand, error) {
	t.lockDisk()
	t.compacted = nil // its files are about to be overwritten
	t.unlockDisk()
	c := &compactCommand{}
	t.mu.RLock()
	there := !slices.ContainsFunc(disks, func(d *diskRowSet) bool { return !slices.Contains(t.mu.disks, d) })
	if there {
		c.horizon, c.schema = t.mu.saved.horizon, max(t.mu.durableSchema().LastDrop(), t.mu.durableBloomChange())
		for _, d := range disks {
			c.removed = append(c.removed, d.id)
			d.refs.Add(1)
		}
	}
	t.mu.RUnlock()
	if !there {
		return nil, nil
	}
	defer releaseAll(disks)
	begin := time.Now()
	var err error
	if c.added, err = t.mergeFiles(ctx, disks, c, compactedName, w); err != nil {
		return nil, err
	}
	rows, size := uint64(0), int64(0)
	for _, d := range disks {
		rows, size = rows+d.rows, size+d.fileBytes()
	}
	t.lockDisk()
	t.compacted = c
	t.unlockDisk()
	t.log.Info("rowsets compacted", "rowsets", len(disks), "rows", rows, "bytes", size, "added", c.added, "took", time.Since(begin))
	return c, nil
}

// mergeFiles writes and syncs one DiskRowSet with the rows of disks. It reads the files back to
// verify them, because they are about to replace all other copies. It returns nothing if no rows
// remain.
func (t *Tablet) mergeFiles(ctx context.Context, disks []*diskRowSet, c *compactCommand, name string, w *compactor) ([]added, error) {
	begin := time.Now()
	inputs, newest := mergeInputs(disks, c.horizon)
	if c.schema > newest.Version {
		newest = t.Schema().At(c.schema)
	}
	writer, err := w.writerFor(newest)
	if err != nil {
		return nil, err
	}
	taken := rowset.MergeBytes(inputs)
	t.manager.budget.Lend(taken)
	defer t.manager.budget.Lend(-taken)
	base := path.Join(t.dir, name)
	written, err := writer.Merge(ctx, t.fs, base, inputs)
	if err != nil {
		return nil, fmt.Errorf("store: compaction: %w", err)
	}
	if written == nil {
		return nil, nil
	}
	if err := written.Sync(); err != nil {
		return nil, fmt.Errorf("store: compaction: %w", err)
	}
	if err := rowset.VerifyInSteps(t.fs, base, w.step); err != nil {
		return nil, fmt.Errorf("store: compaction: the written files failed verification: %w", err)
	}
	t.manager.reached(CompactWritten)
	if t.manager.options.Merged != nil {
		t.manager.options.Merged(time.Since(begin))
	}
	return []added{{rows: uint64(written.Rows), parquet: file{written.Parquet.Size, written.Parquet.Hash},
		keys: file{written.Keys.Size, written.Keys.Hash}}}, nil
}

// compactor holds the buffers for a compaction. It is not safe for concurrent use.
type compactor struct {
	writer *rowset.Writer
	step   rowset.Step // nil disables pacing
}

func (w *compactor) writerFor(s *schema.Schema) (*rowset.Writer, error) {
	if w.writer != nil {
		return w.writer, w.writer.SetSchema(s)
	}
	var err error
	w.writer, err = rowset.NewWriter(s, rowset.Options{Step: w.step})
	return w.writer, err
}

// mergeInputs returns the rowsets, excluding the rows that were dead at the horizon, and the newest
// of their schemas. The tablet's current schema cannot be used, because it may differ between
// replicas.
func mergeInputs(disks []*diskRowSet, horizon Timestamp) (inputs []rowset.Input, newest *schema.Schema) {
	for _, d := range disks {
		inputs = append(inputs, rowset.Input{RowSet: d.RowSet, LeftOut: func(row uint32) bool {
			deleted := d.deletions.at(row)
			return deleted != 0 && deleted <= horizon
		}})
		if s := d.Schema(); newest == nil || s.Version > newest.Version {
			newest = s
		}
	}
	return inputs, newest
}
