package vfs

// An in-memory file system that can simulate a power loss.

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// Mem is an in-memory file system that can simulate a power loss. It does everything that disks and
// file systems are allowed to do, so that code which works by luck fails here:
//
//   - Each 4 KiB block written since a file's last Sync independently survives or is lost. A block
//     may be torn at 512-byte boundaries, and an overwritten block may show an earlier write.
//   - A size change since the last Sync survives independently of the data, so a file may end in
//     zeros, or exclude blocks that survived.
//   - Each change to a directory (create, rename, remove, mkdir) since its last SyncDir
//     independently survives or is lost. The two halves of a rename are separate changes, so after
//     a crash the file may have both names or, if neither was synced, none. The target of a rename
//     is never missing: it refers to the old file or the new one.
//
// Parent directories must exist, as on a disk. The root, "/" or ".", always exists; "/a" and "a"
// are the same name.
type Mem struct {
	mu struct {
		sync.Mutex
		dead  bool
		root  *inode
		locks map[string]bool
		total int64 // capacity in bytes; 0 means unlimited
		other int64 // the part of total that SetOccupied has taken
	}
}

// inode is a file, or a directory if dir is set. All fields are guarded by Mem.mu.
type inode struct {
	dir    *directory
	blocks map[int64]*block // by number; an absent block is all zero
	dirty  []int64          // numbers of the blocks that changed after the last sync
	size   int64
	synced int64 // the size at the last sync
	calls  int64 // number of writes and truncations so far
}

type directory struct {
	entries map[string]*inode // the current state
	durable map[string]*inode // as of the last SyncDir
	pending []entryChange     // changes since then, in order
}

// entryChange is a change to one name. A nil node removes the name.
type entryChange struct {
	name string
	node *inode
}

// NewMem returns an empty file system.
func NewMem() *Mem {
	m := &Mem{}
	m.mu.root = newDirectory()
	m.mu.locks = map[string]bool{}
	return m
}

func newDirectory() *inode {
	return &inode{dir: &directory{entries: map[string]*inode{}, durable: map[string]*inode{}}}
}

func newFile() *inode { return &inode{blocks: map[int64]*block{}} }

func (d *directory) set(name string, node *inode) {
	change := entryChange{name: name, node: node}
	change.apply(d.entries)
	d.pending = append(d.pending, change)
}

func (c entryChange) apply(entries map[string]*inode) {
	if c.node == nil {
		delete(entries, c.name)
	} else {
		entries[c.name] = c.node
	}
}

// Crash simulates a power loss. m and its files return ErrCrashed from then on, and the returned
// Mem holds a state that a disk could have afterwards. Each unsynced block and directory entry
// survives with probability survive: 0 loses all of them, and 1 keeps all. The result is
// deterministic for a given state and rng.
func (m *Mem) Crash(rng *rand.Rand, survive float64) *Mem { return m.CrashApart(rng, survive, survive) }

// CrashApart is like Crash, with one probability for file blocks and sizes, and another for
// directory entries. This models file systems that journal only one of the two.
func (m *Mem) CrashApart(rng *rand.Rand, blocks, entries float64) *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.dead = true
	return m.copyLocked(rng, blocks, entries)
}

// Snapshot returns a copy with everything that was written, as a snapshot of a disk does. m stays usable.
func (m *Mem) Snapshot() *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.copyLocked(rand.New(rand.NewPCG(0, 0)), 1, 1)
}

func (m *Mem) copyLocked(rng *rand.Rand, blocks, entries float64) *Mem {
	after := NewMem()
	after.mu.total = m.mu.total
	after.mu.other = m.mu.other
	c := crash{rng: rng, survive: blocks, entries: entries, done: map[*inode]*inode{}}
	after.mu.root = c.node(m.mu.root)
	return after
}

// crash is the state of one power loss. done ensures that a file with two names remains one file.
type crash struct {
	rng     *rand.Rand
	survive float64 // probability for blocks and sizes
	entries float64
	done    map[*inode]*inode
}

func (c *crash) survives() bool { return c.rng.Float64() < c.survive }

func (c *crash) node(n *inode) *inode {
	if after, ok := c.done[n]; ok {
		return after
	}
	if n.dir == nil {
		after := c.file(n)
		c.done[n] = after
		return after
	}
	after := newDirectory()
	c.done[n] = after
	maps.Copy(after.dir.entries, n.dir.durable)
	// Applying a subset in order reaches every state that reordering could, because only the last
	// surviving change to each name matters.
	for _, change := range n.dir.pending {
		if c.rng.Float64() < c.entries {
			change.apply(after.dir.entries)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(after.dir.entries)) {
		node := c.node(after.dir.entries[name])
		after.dir.entries[name] = node
		after.dir.durable[name] = node
	}
	return after
}

func pathError(op, name string, err error) error {
	return &fs.PathError{Op: op, Path: name, Err: err}
}

// split returns the elements of a name; the root has none.
func split(name string) []string {
	name = strings.Trim(path.Clean("/"+name), "/")
	if name == "" {
		return nil
	}
	return strings.Split(name, "/")
}

func (m *Mem) findLocked(elements []string) (*inode, error) {
	n := m.mu.root
	for _, e := range elements {
		if n.dir == nil {
			return nil, fs.ErrNotExist
		}
		n = n.dir.entries[e]
		if n == nil {
			return nil, fs.ErrNotExist
		}
	}
	return n, nil
}

// parentLocked returns the directory that holds a name, and the name in it.
func (m *Mem) parentLocked(name string) (*directory, string, error) {
	if m.mu.dead {
		return nil, "", ErrCrashed
	}
	elements := split(name)
	if len(elements) == 0 {
		return nil, "", fs.ErrInvalid
	}
	last := len(elements) - 1
	n, err := m.findLocked(elements[:last])
	if err != nil {
		return nil, "", err
	}
	if n.dir == nil {
		return nil, "", fs.ErrNotExist
	}
	return n.dir, elements[last], nil
}

func (m *Mem) open(op, name string, create, empty bool) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, base, err := m.parentLocked(name)
	if err != nil {
		return nil, pathError(op, name, err)
	}
	n := d.entries[base]
	switch {
	case n == nil && !create:
		return nil, pathError(op, name, fs.ErrNotExist)
	case n == nil:
		n = newFile()
		d.set(base, n)
	case n.dir != nil:
		return nil, pathError(op, name, errIsDirectory)
	case empty:
		n.truncate(0)
	}
	return &memFile{mem: m, node: n, name: name, readOnly: !create}, nil
}

var (
	errIsDirectory = errors.New("is a directory")
	errNotEmpty    = errors.New("directory not empty")
	errNotDir      = syscall.ENOTDIR
)

// Open implements FS.
func (m *Mem) Open(name string) (File, error) { return m.open("open", name, false, false) }

// Create implements FS.
func (m *Mem) Create(name string) (File, error) { return m.open("create", name, true, true) }

// OpenFile implements FS.
func (m *Mem) OpenFile(name string) (File, error) { return m.open("open", name, true, false) }

// OpenDirect implements DirectFS. Unaligned writes fail, as they may on a disk.
func (m *Mem) OpenDirect(name string) (File, error) {
	f, err := m.open("open", name, false, false)
	if err != nil {
		return nil, err
	}
	file := f.(*memFile)
	file.readOnly = false
	file.direct = true
	return file, nil
}

// Rename implements FS.
func (m *Mem) Rename(oldName, newName string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	from, oldBase, err := m.parentLocked(oldName)
	if err != nil {
		return pathError("rename", oldName, err)
	}
	node := from.entries[oldBase]
	if node == nil {
		return pathError("rename", oldName, fs.ErrNotExist)
	}

	to, newBase, err := m.parentLocked(newName)
	if err != nil {
		return pathError("rename", newName, err)
	}

	target := to.entries[newBase]
	switch {
	case target == node:
		return nil
	case target != nil && target.dir != nil && node.dir == nil:
		return pathError("rename", newName, errIsDirectory)
	case target != nil && target.dir == nil && node.dir != nil:
		return pathError("rename", newName, errNotDir)
	case target != nil && target.dir != nil && len(target.dir.entries) > 0:
		return pathError("rename", newName, errNotEmpty)
	case node.dir != nil && strings.HasPrefix(path.Clean("/"+newName)+"/", path.Clean("/"+oldName)+"/"): // into itself
		return pathError("rename", newName, fs.ErrInvalid)
	}

	// These are two changes, so that a crash may keep either without the other.
	to.set(newBase, node)
	from.set(oldBase, nil)
	return nil
}

// Remove implements FS. Open handles of the file remain usable.
func (m *Mem) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, base, err := m.parentLocked(name)
	if err != nil {
		return pathError("remove", name, err)
	}
	n := d.entries[base]
	switch {
	case n == nil:
		return pathError("remove", name, fs.ErrNotExist)
	case n.dir != nil && len(n.dir.entries) > 0:
		return pathError("remove", name, errNotEmpty)
	}
	d.set(base, nil)
	return nil
}

// MkdirAll implements FS.
func (m *Mem) MkdirAll(dir string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.dead {
		return pathError("mkdir", dir, ErrCrashed)
	}
	n := m.mu.root
	for _, e := range split(dir) {
		if n.dir == nil {
			return pathError("mkdir", dir, errNotDir)
		}
		next := n.dir.entries[e]
		if next == nil {
			next = newDirectory()
			n.dir.set(e, next)
		}
		n = next
	}
	if n.dir == nil {
		return pathError("mkdir", dir, errNotDir)
	}
	return nil
}

func (m *Mem) directoryLocked(op, name string) (*directory, error) {
	if m.mu.dead {
		return nil, pathError(op, name, ErrCrashed)
	}
	n, err := m.findLocked(split(name))
	if err == nil && n.dir == nil {
		err = errNotDir
	}
	if err != nil {
		return nil, pathError(op, name, err)
	}
	return n.dir, nil
}

// List implements FS.
func (m *Mem) List(dir string) ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, err := m.directoryLocked("list", dir)
	if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(d.entries)), nil
}

// Stat implements FS.
func (m *Mem) Stat(name string) (int64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.dead {
		return 0, pathError("stat", name, ErrCrashed)
	}
	n, err := m.findLocked(split(name))
	if err != nil {
		return 0, pathError("stat", name, err)
	}
	return n.size, nil
}

// SyncDir implements FS.
func (m *Mem) SyncDir(dir string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, err := m.directoryLocked("sync", dir)
	if err != nil {
		return err
	}
	for _, change := range d.pending {
		change.apply(d.durable)
	}
	d.pending = slices.Delete(d.pending, 0, len(d.pending))
	return nil
}

// Lock implements FS. A crash releases it, as the end of a process does.
func (m *Mem) Lock(name string) (io.Closer, error) {
	f, err := m.OpenFile(name)
	if err != nil {
		return nil, err
	}
	f.Close()
	key := path.Clean("/" + name)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.locks[key] {
		return nil, fmt.Errorf("%s: %w", name, ErrLocked)
	}
	m.mu.locks[key] = true
	return &memLock{mem: m, key: key}, nil
}

type memLock struct {
	mem    *Mem
	key    string
	closed bool // guarded by Mem.mu
}

func (l *memLock) Close() error {
	l.mem.mu.Lock()
	defer l.mem.mu.Unlock()
	if l.closed {
		return fs.ErrClosed
	}
	l.closed = true
	delete(l.mem.mu.locks, l.key)
	return nil
}
