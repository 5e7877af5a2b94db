package disks

// Set maps tablets to disks.

import (
	"fmt"
	"log/slog"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"nyala/store"
	"nyala/store/vfs"
)

// Tablets is the directory on each disk that holds its tablets.
const Tablets = "tablets"

// Options list a node's disks.
type Options struct {
	FS     vfs.FS
	Data   string   // the node's data directory; tablets already there stay there
	Dirs   []string // one directory per disk for new tablets; if empty, Data is used
	Owner  string   // names the node and its incarnation
	Logger *slog.Logger
}

// Set is the disks of a node.
type Set struct {
	options Options
	disks   []*disk       // the first is the data directory
	saving  chan struct{} // a mutex for changing and writing record
	record  record
	mu      struct {
		sync.Mutex
		homes map[store.ID]*disk
	}
}

// disk is a directory that holds tablets. Set.mu guards the fields from tablets on.
type disk struct {
	dir      string
	takes    bool // it accepts new tablets
	returned bool // the node ran without it before this start

	tablets int
	free    int64     // bytes at the last probe; 0 if unknown
	failed  error     // why it is not used; set until the next start
	probing time.Time // start of the running probe; zero if there is none
}

// Home returns the parent of a tablet's directory. A new tablet is assigned to the disk with the
// most free space per tablet.
func (s *Set) Home(id store.ID) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	home := s.mu.homes[id]
	if home == nil {
		home = s.emptiestLocked()
		home.tablets++
		s.mu.homes[id] = home
	}
	return path.Join(home.dir, Tablets)
}

// emptiestLocked returns a failed disk only if all have failed, in which case the node is about to
// exit.
func (s *Set) emptiestLocked() (best *disk) {
	freePerTablet := func(d *disk) float64 {
		if d.failed != nil {
			return 0
		}
		return float64(d.free+1) / float64(d.tablets+1)
	}
	for _, d := range s.disks {
		if d.takes && (best == nil || freePerTablet(d) > freePerTablet(best)) {
			best = d
		}
	}
	return best
}

// Forget records that a tablet has no files. The next call of Home assigns it a disk again.
func (s *Set) Forget(id store.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if home := s.mu.homes[id]; home != nil {
		home.tablets--
		delete(s.mu.homes, id)
	}
}

// Lost lists the tablets whose disk has failed, until they are forgotten.
func (s *Set) Lost() (ids []store.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.ContainsFunc(s.disks, func(d *disk) bool { return d.failed != nil && d.tablets > 0 }) {
		return nil
	}
	for id, home := range s.mu.homes {
		if home.failed != nil {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// Working lists the tablet directories that are in use and on responsive disks.
func (s *Set) Working() (dirs []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.disks {
		if d.failed == nil && !d.hangs() && (d.takes || d.tablets > 0) {
			dirs = append(dirs, path.Join(d.dir, Tablets))
		}
	}
	return dirs
}

// Intact lists the tablet directories of all disks that have not failed, or fails while one hangs.
func (s *Set) Intact() (dirs []string, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.disks {
		if d.failed == nil && d.hangs() {
			return nil, fmt.Errorf("disk %s does not respond", d.dir)
		} else if d.failed == nil {
			dirs = append(dirs, path.Join(d.dir, Tablets))
		}
	}
	return dirs, nil
}

// Hung returns the directory of a disk that does not respond, or "".
func (s *Set) Hung() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.disks {
		if d.failed == nil && d.hangs() {
			return d.dir
		}
	}
	return ""
}

// Fault describes the failed disks and the remedy. It is empty if all disks work.
func (s *Set) Fault() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var faults []string
	for _, d := range s.disks {
		if d.failed != nil {
			faults = append(faults, fmt.Sprintf("the disk of %s is not used, and its tablets are copied from their other replicas, "+
				"if they have any: repair it or remove it from `disks`, then restart the node (%v)", d.dir, d.failed))
		} else if d.hangs() {
			faults = append(faults,
				fmt.Sprintf("the disk of %s is not responding: if this persists, remove it from `disks` and restart the node", d.dir))
		}
	}
	return strings.Join(faults, "; ")
}

// Err returns an error if no disk can hold tablets. The node must then exit, so that others take
// over its replicas.
func (s *Set) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d := s.emptiestLocked(); d.failed != nil {
		return fmt.Errorf("disks: no disk of the node can be used: %s: %w", d.dir, d.failed)
	}
	return nil
}
