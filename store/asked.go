package store

// Flushes and compactions that somebody asks for.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"nyala/internal/wait"
)

// Files are what a tablet has on disk.
type Files struct {
	RowSets  int
	Bytes    int64
	DeadRows int64 // replaced or deleted, and still in the files
}

// FileChange is what a flush or a compaction that was asked for did to a tablet's files.
type FileChange struct {
	Before, After Files
	Done          bool // false: there was nothing to do
}

// ErrNoRoom says that a compaction has to wait for memory or for room on the disk.
var ErrNoRoom = errors.New("no room to merge files")

const (
	askedPatience = 30 * time.Second // for memory or the disk to have room
	askedLimit    = 2 * time.Minute  // for files to take their places, once the log has the command
)

// FlushAll turns the rows in memory of a tablet into files. The caller's node leads the tablet.
func (m *Manager) FlushAll(ctx context.Context, id ID) (c FileChange, err error) {
	t := m.Tablet(id)
	if t == nil {
		return c, fmt.Errorf("store: tablet %d is not open", id)
	}
	s := t.stateNow()
	c.Before = s.files()
	if !s.onDisk() {
		err = m.Flush(ctx, id)
		c.Done = err == nil
	}
	c.After = t.filesNow()
	return c, err
}

// CompactAll makes one DiskRowSet of all small ones of a tablet, and writes the others again that
// have dead rows. It flushes the tablet first: no merge takes rows from memory, and only a flush
// lets go of what died since the last one. The caller's node leads the tablet.
//
// It only takes what is there when it begins. Otherwise it would not end while rows come.
func (m *Manager) CompactAll(ctx context.Context, id ID) (c FileChange, err error) {
	t := m.Tablet(id)
	if t == nil {
		return c, fmt.Errorf("store: tablet %d is not open", id)
	}
	if !m.options.Merges() {
		return c, errors.New("store: a node of the cluster runs a release that cannot merge files: update it first")
	}
	s := t.stateNow()
	c.Before = s.files()
	c.After = c.Before
	if s.onDisk() && len(s.disks) < 2 && c.Before.DeadRows == 0 {
		return c, nil
	}
	if err := m.Flush(ctx, id); err != nil {
		return c, err
	}
	theirs := map[uint64]bool{}
	for _, d := range t.diskRowSets() {
		theirs[d.id] = true
	}
	pace := newMergePace(t)
	w := merger{step: func() { pace.step(ctx) }}
	for {
		fresh, err := t.compactNext(ctx, theirs, &w)
		c.After = t.filesNow()
		if err != nil || fresh == 0 {
			return c, err
		}
		theirs[fresh], c.Done = true, true
	}
}

// compactNext merges the next ones of these DiskRowSets, and returns the id of the new one; 0 if
// nothing is left to do.
func (t *Tablet) compactNext(ctx context.Context, theirs map[uint64]bool, w *merger) (fresh uint64, err error) {
	if err := t.manager.lockMerges(ctx); err != nil {
		return 0, err
	}
	defer t.manager.unlockMerges()
	if err := t.awaitFiles(ctx, 0); err != nil { // of a merge that was begun before
		return 0, err
	}
	s := t.stateNow()
	if len(s.damagedFiles) > 0 {
		return 0, fmt.Errorf("store: tablet %d: a damaged file is copied from another replica first: ask again in a minute", t.spec.ID)
	}
	there := slices.DeleteFunc(slices.Clone(s.disks), func(d *diskRowSet) bool { return !theirs[d.id] })
	disks := pickAll(there, s.saved.horizon)
	if len(disks) == 0 {
		return 0, nil
	}
	if err := t.awaitRoom(ctx, disks); err != nil {
		return 0, err
	}
	r, err := t.compactThese(ctx, disks, w)
	if err == nil && r.Index == 0 {
		err = fmt.Errorf("store: tablet %d: its files were replaced meanwhile: ask again", t.spec.ID)
	}
	if err != nil {
		return 0, err
	}
	return r.Index, t.awaitFiles(ctx, r.Index)
}

// pickAll chooses what is merged next for somebody who asked for it: the smallest of the small
// rowsets, until one is left, then those with rows that were dead at the horizon.
func pickAll(disks []*diskRowSet, horizon Timestamp) []*diskRowSet {
	small := slices.DeleteFunc(slices.Clone(disks), func(d *diskRowSet) bool { return d.fileBytes() >= overlapBytes })
	if len(small) > 1 {
		slices.SortStableFunc(small, func(a, b *diskRowSet) int { return cmp.Compare(a.fileBytes(), b.fileBytes()) })
		return small[:min(len(small), fanIn)]
	}
	for _, d := range disks {
		if d.diedBy(horizon) > 0 {
			return []*diskRowSet{d}
		}
	}
	return nil
}

// awaitRoom waits until there is room to merge disks.
func (t *Tablet) awaitRoom(ctx context.Context, disks []*diskRowSet) error {
	for begin := time.Now(); !t.hasRoomFor(disks); wait.Sleep(ctx, tick) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if time.Since(begin) > askedPatience {
			size := int64(0)
			for _, d := range disks {
				size += d.fileBytes()
			}
			return fmt.Errorf("store: tablet %d: %w: %d files of %d MiB take twice their size on the disk, and memory beside that for fresh rows: ask again when there is more of both", t.spec.ID, ErrNoRoom, len(disks), size>>20)
		}
	}
	return nil
}

// awaitFiles returns when the entry at index is applied, and the files of all Commits and Compacts
// up to it have taken their places on this replica.
func (t *Tablet) awaitFiles(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, askedLimit)
	defer cancel()
	err := t.awaitState(ctx, func(s *state) bool { return s.applied >= index && len(s.waiting) == 0 })
	if err != nil && ctx.Err() != nil {
		return errors.Join(fmt.Errorf("store: tablet %d: its files are not in their places yet, which goes on: %w", t.spec.ID, err), t.stateNow().fault)
	}
	return err
}

func (t *Tablet) filesNow() Files {
	s := t.stateNow()
	return s.files()
}

func (s *state) files() (f Files) {
	f.RowSets = len(s.disks)
	for _, d := range s.disks {
		f.Bytes += d.fileBytes()
		f.DeadRows += d.deaths.count.Load()
	}
	return f
}
