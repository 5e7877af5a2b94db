package disks

// Set: which tablet lies on which disk.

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

// Tablets is the directory of a disk in which its tablets lie.
const Tablets = "tablets"

// Options say which disks a node has.
type Options struct {
	FS     vfs.FS
	Data   string   // the node's data directory; tablets that lie there stay there
	Dirs   []string // a directory on each disk that takes new tablets; none: Data takes them
	Owner  string   // names the node and its incarnation
	Logger *slog.Logger
}

// Set is the disks of a node.
type Set struct {
	options Options
	disks   []*disk       // the first is the data directory
	saving  chan struct{} // holds an element while record is changed and written
	record  record
	mu      struct {
		sync.Mutex
		homes map[store.ID]*disk
	}
}

// disk is a directory that holds tablets. Set.mu guards the fields from tablets on.
type disk struct {
	dir      string
	takes    bool // new tablets
	returned bool // the node ran without it before this start

	tablets int
	free    int64     // bytes at the last probe; 0: unknown
	failed  error     // why it is not used; it stays so until the next start
	probing time.Time // since when a probe is under way; zero: none is
}

// Home is the directory in which a tablet has its own. A new tablet goes to the disk with the most
// free space for each of its tablets.
func (s *Set) Home(id store.ID) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	home := s.mu.homes[id]
	if home == nil {
		home = s.roomiestLocked()
		home.tablets++
		s.mu.homes[id] = home
	}
	return path.Join(home.dir, Tablets)
}

// roomiestLocked is a disk that has failed only if all have: then the node is about to end.
func (s *Set) roomiestLocked() (best *disk) {
	room := func(d *disk) float64 {
		if d.failed != nil {
			return 0
		}
		return float64(d.free+1) / float64(d.tablets+1)
	}
	for _, d := range s.disks {
		if d.takes && (best == nil || room(d) > room(best)) {
			best = d
		}
	}
	return best
}

// Forget says that a tablet has no files any more. It gets a new home if it is asked for again.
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

// Working lists the directories of tablets that are in use, on disks that answer.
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

// Fault says which disks do not work, and what to do. It is empty if all work.
func (s *Set) Fault() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var faults []string
	for _, d := range s.disks {
		if d.failed != nil {
			faults = append(faults, fmt.Sprintf("the disk of %s is not used, and its tablets are copied from other nodes: mend it or take it out of `disks`, then restart the node (%v)", d.dir, d.failed))
		} else if d.hangs() {
			faults = append(faults, fmt.Sprintf("the disk of %s does not answer: if it stays so, take it out of `disks` and restart the node", d.dir))
		}
	}
	return strings.Join(faults, "; ")
}

// Err is not nil when no disk can take tablets. The node must end then, so that others take its
// replicas.
func (s *Set) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d := s.roomiestLocked(); d.failed != nil {
		return fmt.Errorf("disks: no disk of the node can be used: %s: %w", d.dir, d.failed)
	}
	return nil
}
