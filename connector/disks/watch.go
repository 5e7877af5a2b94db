package disks

// Detects disk failures at run time.

import (
	"context"
	"path"
	"sync"
	"time"

	"nyala/internal/wait"
	"nyala/store/vfs"
)

const (
	probeFile        = "probe"
	probeEvery       = 5 * time.Second
	probeFailuresMax = 3                // consecutive failures; a single error may be transient
	hangsAfter       = 15 * time.Second // a probe that takes this long counts as hung
)

// Watch probes the disks until ctx is done. It never marks the data directory as failed: the log is
// there, and its failure stops the node.
func (s *Set) Watch(ctx context.Context) {
	if len(s.disks) == 1 {
		return
	}
	var all sync.WaitGroup
	for _, d := range s.disks {
		if d.failed == nil {
			all.Go(func() { s.watch(ctx, d) })
		}
	}
	all.Wait()
}

func (s *Set) watch(ctx context.Context, d *disk) {
	errs := 0
	for wait.Sleep(ctx, probeEvery); ctx.Err() == nil; wait.Sleep(ctx, probeEvery) {
		err := s.try(d)
		errs++
		if err == nil {
			errs = 0
		}
		if errs < probeFailuresMax {
			continue
		}
		// Save the record first, because from now on the disk's tablets may be stale.
		if err := s.save(func(working map[string]bool) { working[d.dir] = false }); err != nil {
			s.options.Logger.Error("disk failure not recorded yet", "dir", d.dir, "error", err)
			continue
		}
		s.mu.Lock()
		d.failed = err
		s.mu.Unlock()
		s.options.Logger.Error("disk has failed, its tablets are copied from other nodes", "dir", d.dir, "error", err)
		return
	}
}

// try probes a disk, and records its free space.
func (s *Set) try(d *disk) (err error) {
	s.mu.Lock()
	d.probing = time.Now()
	s.mu.Unlock()
	if d != s.disks[0] {
		err = s.probe(d.dir)
	}
	free := s.freeOn(d)
	s.mu.Lock()
	d.probing, d.free = time.Time{}, free
	s.mu.Unlock()
	return err
}

// probe writes to a disk. A full disk does not count as failed, but an unmounted one does.
func (s *Set) probe(dir string) error {
	_, err := s.options.FS.Stat(path.Join(dir, ownerFile))
	if err == nil {
		err = vfs.ReplaceFile(s.options.FS, path.Join(dir, probeFile), []byte{'\n'})
	}
	if vfs.IsFull(err) || vfs.OutOfFiles(err) {
		return nil
	}
	return err
}

func (s *Set) freeOn(d *disk) int64 {
	space, _ := vfs.SpaceOf(s.options.FS, d.dir) // unknown counts as none
	return space.Free
}

func (d *disk) hangs() bool { return !d.probing.IsZero() && time.Since(d.probing) > hangsAfter }
