package store

// Makes one DiskRowSet of several, and proposes it.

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

// A compaction makes one DiskRowSet of several: a tablet has fewer files, a lookup asks fewer of
// them, and the space of dead rows comes back. It is a flush whose rows come from files. The leader
// makes the files, one compaction at a time on a node, and proposes a Compact that names them. Each
// replica carries it out (compact_commit.go).
//
// These rules keep all replicas the same:
//
//   - Rows are left out if they were dead at the horizon of the last flush that was committed, and
//     the command names that horizon. A later one looks as good, for no reader may look below it.
//     But an entry that is applied again after a restart may find such a row alive.
//   - A Compact is superseded unless the log says that all its DiskRowSets are there. Two leaders
//     may compact the same ones. The files on a replica's disk would be the wrong judge: it may
//     still copy what the log has.
//   - It does not move the durable index. The manifest has the deaths up to that index, as after a
//     flush.
const (
	// compactedName begins the names of the files that the leader has made.
	compactedName = "compacted"
	// A compaction that failed is not tried again on this node for compactAgain.
	compactAgain = time.Minute
)

// compactFiles compacts the tablets that this node leads, one after the other. Manager.run waits
// for it.
func (m *Manager) compactFiles(ctx context.Context) {
	var pace mergePace
	w := merger{step: func() { pace.step(ctx) }}
	failed := map[ID]time.Time{}
	for wait.Sleep(ctx, tick); ctx.Err() == nil; wait.Sleep(ctx, tick) {
		for t := m.nextCompaction(failed); t != nil && ctx.Err() == nil; t = m.nextCompaction(failed) {
			pace = newMergePace(t)
			done, err := t.compactOnce(ctx, &w)
			t.setCompactFault(err)
			t.attempted(WorkCompact, err)
			if err != nil && ctx.Err() == nil {
				t.log.Warn("compaction failed", "error", err, "again", compactAgain)
				failed[t.spec.ID] = time.Now()
			}
			if !done {
				break
			}
		}
		w.writer = nil // its buffers are some MiB
	}
}

// nextCompaction is the tablet with the most DiskRowSets among those that have something to
// compact, nil if there is none.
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
		if hasFailed && time.Since(at) < compactAgain {
			continue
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

// dueCompaction are the DiskRowSets that should become one now. There are none while Commits wait,
// while files are damaged, and while memory or the disk is short.
func (t *Tablet) dueCompaction() []*diskRowSet {
	s := t.stateNow()
	if s.failed != nil || len(s.waiting) > 0 || len(s.damagedFiles) > 0 {
		return nil
	}
	disks := pickCompaction(s.disks, s.saved.horizon, t.isFinal(&s))
	if len(disks) == 0 || !t.hasRoomFor(disks) {
		return nil
	}
	return disks
}

// hasRoomFor tells whether there is memory for a compaction of disks, and twice their size free on
// the disk: old and new files are there side by side, and flushes need room, too.
func (t *Tablet) hasRoomFor(disks []*diskRowSet) bool {
	size := int64(0)
	for _, d := range disks {
		size += d.fileBytes()
	}
	inputs, _ := mergeInputs(disks, 0)
	space, err := vfs.SpaceOf(t.fs, t.dir)
	return t.hasMemoryFor(rowset.MergeBytes(inputs)) && (err != nil || space.Free >= 2*size)
}

// hasMemoryFor tells whether a merge may take n bytes. Fresh rows come first, until the tablet has
// too many files: on a small node they may fill the memory for ever. Then they are flushed to make room.
func (t *Tablet) hasMemoryFor(n int64) bool {
	m := t.manager
	if t.smallFiles() > compactBehind {
		u := m.budget.Usage()
		return m.hasRoom(n - u.Rows - u.Acquired)
	}
	return !m.budget.pressed() && m.hasRoom(n)
}

// isFinal tells whether the tablet takes no rows, or nobody has written to it for a while.
func (t *Tablet) isFinal(s *state) bool {
	if s.closed != 0 {
		return true
	}
	if len(s.batches) > 0 || len(s.frozen) > 0 {
		return false
	}
	newest := Timestamp(0)
	for _, d := range s.disks {
		_, born := d.Births()
		newest = max(newest, born)
	}
	return t.manager.options.Now().UnixMicro()-newest > finalAfter.Microseconds()
}

// compactOnce makes the files of one compaction, and proposes it. If that fails, they stay: the
// Compact may be in the log. done is false if it did nothing.
func (t *Tablet) compactOnce(ctx context.Context, w *merger) (done bool, err error) {
	if err := t.manager.lockMerges(ctx); err != nil {
		return false, err
	}
	defer t.manager.unlockMerges()
	disks := t.dueCompaction()
	if len(disks) == 0 {
		return false, nil
	}
	_, err = t.compactThese(ctx, disks, w)
	return err == nil, err
}

// compactThese makes one DiskRowSet of disks, and proposes it. The result is that of the Compact.
func (t *Tablet) compactThese(ctx context.Context, disks []*diskRowSet, w *merger) (r Result, err error) {
	c, err := t.compact(ctx, disks, w)
	if err != nil || c == nil {
		return r, err
	}
	t.manager.reached(CompactProposing)
	return t.propose(ctx, c.entry())
}

// lockMerges waits until no other compaction runs on the node.
func (m *Manager) lockMerges(ctx context.Context) error {
	select {
	case m.merges <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (m *Manager) unlockMerges() { <-m.merges }

// compact makes one DiskRowSet of disks, under a temporary name. It returns nil if the tablet's
// state was replaced meanwhile.
func (t *Tablet) compact(ctx context.Context, disks []*diskRowSet, w *merger) (*compactCommand, error) {
	t.lockDisk()
	t.merged = nil // its files are written over
	t.unlockDisk()
	c := &compactCommand{}
	t.mu.RLock()
	there := !slices.ContainsFunc(disks, func(d *diskRowSet) bool { return !slices.Contains(t.mu.disks, d) })
	if there {
		c.horizon = t.mu.saved.horizon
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
	if c.added, err = t.mergeFiles(ctx, disks, c.horizon, compactedName, w); err != nil {
		return nil, err
	}
	rows, size := uint64(0), int64(0)
	for _, d := range disks {
		rows, size = rows+d.rows, size+d.fileBytes()
	}
	t.lockDisk()
	t.merged = c
	t.unlockDisk()
	t.log.Info("rowsets compacted", "rowsets", len(disks), "rows", rows, "bytes", size, "added", c.added, "took", time.Since(begin))
	return c, nil
}

// mergeFiles writes and syncs the files of a DiskRowSet with the rows of others, and reads them
// back: they are about to replace all copies. It returns none if no row is left.
func (t *Tablet) mergeFiles(ctx context.Context, disks []*diskRowSet, horizon Timestamp, name string, w *merger) ([]added, error) {
	begin := time.Now()
	inputs, newest := mergeInputs(disks, horizon)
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
		return nil, fmt.Errorf("store: compaction: what was written reads back wrong: %w", err)
	}
	t.manager.reached(CompactWritten)
	if t.manager.options.Merged != nil {
		t.manager.options.Merged(time.Since(begin))
	}
	return []added{{rows: uint64(written.Rows), parquet: file{written.Parquet.Size, written.Parquet.Hash},
		keys: file{written.Keys.Size, written.Keys.Hash}}}, nil
}

// merger has the buffers for making one DiskRowSet of several. It belongs to one goroutine.
type merger struct {
	writer *rowset.Writer
	step   rowset.Step // nil: it does not rest
}

func (w *merger) writerFor(s *schema.Schema) (*rowset.Writer, error) {
	if w.writer != nil {
		return w.writer, w.writer.SetSchema(s)
	}
	var err error
	w.writer, err = rowset.NewWriter(s, rowset.Options{Step: w.step})
	return w.writer, err
}

// mergeInputs are the rowsets without the rows that were dead at the horizon, and the newest of
// their schemas. The tablet's present schema may be newer on one replica than on another.
func mergeInputs(disks []*diskRowSet, horizon Timestamp) (inputs []rowset.Input, newest *schema.Schema) {
	for _, d := range disks {
		inputs = append(inputs, rowset.Input{RowSet: d.RowSet, LeftOut: func(row uint32) bool {
			died := d.deaths.at(row)
			return died != 0 && died <= horizon
		}})
		if s := d.Schema(); newest == nil || s.Version > newest.Version {
			newest = s
		}
	}
	return inputs, newest
}
