package vfs

// Injects errors, delays and hangs according to rules.

import (
	"cmp"
	"io"
	"path"
	"slices"
	"sync"
	"time"
)

// Op is a kind of call.
type Op string

// The calls that Faulty can disturb and Recorder records. OpWrite covers Write, WriteAt and
// WritevAt. OpOpen is Open, OpCreate is Create, and OpOpenFile is OpenFile.
const (
	OpOpen     Op = "open"
	OpCreate   Op = "create"
	OpOpenFile Op = "openfile"
	OpRename   Op = "rename"
	OpRemove   Op = "remove"
	OpMkdirAll Op = "mkdirall"
	OpList     Op = "list"
	OpStat     Op = "stat"
	OpSyncDir  Op = "syncdir"
	OpLock     Op = "lock"
	OpRead     Op = "read"
	OpWrite    Op = "write"
	OpSync     Op = "sync"
	OpTruncate Op = "truncate"
	OpSize     Op = "size"
	OpClose    Op = "close"
	OpSpace    Op = "space"
)

// Rule injects a fault into matching calls: it waits for Delay, then for Hang, and then fails with
// Err, each if set. It must not change once it is added.
type Rule struct {
	Op    Op     // empty matches every call
	Path  string // path.Match pattern for the full name or its last element; empty matches all
	After int    // number of matching calls to let through first
	Count int    // number of calls to disturb after that; 0 means all
	Delay time.Duration
	Hang  <-chan struct{} // if not nil, wait until it is closed
	Short int             // bytes that a failing write writes first; rounded down to pages for direct I/O
	Skip  int             // bytes that are then skipped before the rest is written; 0 skips all the rest
	Err   error           // if nil, the call is executed
}

// Faulty injects faults into another FS according to rules. It is deterministic: the same calls
// meet the same faults. It holds no lock while it waits.
type Faulty struct {
	fs FS
	mu struct {
		sync.Mutex
		rules []*activeRule
	}
}

type activeRule struct {
	Rule
	seen int
}

// NewFaulty wraps fsys with the given rules. The first rule that matches a call applies.
func NewFaulty(fsys FS, rules ...Rule) *Faulty {
	f := &Faulty{fs: fsys}
	for _, r := range rules {
		f.Add(r)
	}
	return f
}

// Add appends a rule, and returns a function that removes it. Calls that are already waiting keep
// waiting.
func (f *Faulty) Add(r Rule) (remove func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	a := &activeRule{Rule: r}
	f.mu.rules = append(f.mu.rules, a)
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.mu.rules = slices.DeleteFunc(f.mu.rules, func(other *activeRule) bool { return other == a })
	}
}

func (r *Rule) matches(op Op, name string) bool {
	if r.Op != "" && r.Op != op {
		return false
	}
	if r.Path == "" {
		return true
	}
	whole, _ := path.Match(r.Path, name)
	last, _ := path.Match(r.Path, path.Base(name))
	return whole || last
}

// rule returns the rule that applies to this call, or nil.
func (f *Faulty) rule(op Op, name string) *Rule {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, a := range f.mu.rules {
		if !a.matches(op, name) {
			continue
		}
		a.seen++
		if a.seen > a.After && (a.Count == 0 || a.seen <= a.After+a.Count) {
			return &a.Rule
		}
	}
	return nil
}

// disturb waits as the call's rule specifies, and returns its error.
func (f *Faulty) disturb(op Op, name string) error {
	if r := f.failing(op, name); r != nil {
		return pathError(string(op), name, r.Err)
	}
	return nil
}

// failing waits as the call's rule demands, and returns that rule if it has an error.
func (f *Faulty) failing(op Op, name string) *Rule {
	r := f.rule(op, name)
	if r == nil {
		return nil
	}
	if r.Delay > 0 {
		time.Sleep(r.Delay)
	}
	if r.Hang != nil {
		<-r.Hang
	}
	if r.Err == nil {
		return nil
	}
	return r
}

func (f *Faulty) open(op Op, name string, open func(string) (File, error)) (File, error) {
	if err := f.disturb(op, name); err != nil {
		return nil, err
	}
	file, err := open(name)
	if err != nil {
		return nil, err
	}
	return &faultyFile{File: file, fs: f, name: name}, nil
}

// Open implements FS.
func (f *Faulty) Open(name string) (File, error) { return f.open(OpOpen, name, f.fs.Open) }

// Create implements FS.
func (f *Faulty) Create(name string) (File, error) { return f.open(OpCreate, name, f.fs.Create) }

// OpenFile implements FS.
func (f *Faulty) OpenFile(name string) (File, error) {
	return f.open(OpOpenFile, name, f.fs.OpenFile)
}

// Rename implements FS. A rule's path is matched against the new name.
func (f *Faulty) Rename(oldName, newName string) error {
	if err := f.disturb(OpRename, newName); err != nil {
		return err
	}
	return f.fs.Rename(oldName, newName)
}

// Remove implements FS.
func (f *Faulty) Remove(name string) error {
	if err := f.disturb(OpRemove, name); err != nil {
		return err
	}
	return f.fs.Remove(name)
}

// MkdirAll implements FS.
func (f *Faulty) MkdirAll(dir string) error {
	if err := f.disturb(OpMkdirAll, dir); err != nil {
		return err
	}
	return f.fs.MkdirAll(dir)
}

// List implements FS.
func (f *Faulty) List(dir string) ([]string, error) {
	if err := f.disturb(OpList, dir); err != nil {
		return nil, err
	}
	return f.fs.List(dir)
}

// Stat implements FS.
func (f *Faulty) Stat(name string) (int64, error) {
	if err := f.disturb(OpStat, name); err != nil {
		return 0, err
	}
	return f.fs.Stat(name)
}

// SyncDir implements FS.
func (f *Faulty) SyncDir(dir string) error {
	if err := f.disturb(OpSyncDir, dir); err != nil {
		return err
	}
	return f.fs.SyncDir(dir)
}

// Lock implements FS.
func (f *Faulty) Lock(name string) (io.Closer, error) {
	if err := f.disturb(OpLock, name); err != nil {
		return nil, err
	}
	return f.fs.Lock(name)
}

// OpenDirect implements DirectFS, with buffered writes if the underlying FS lacks direct I/O. It
// counts as OpOpenFile.
func (f *Faulty) OpenDirect(name string) (File, error) {
	file, err := f.open(OpOpenFile, name, func(name string) (File, error) { return OpenDirect(f.fs, name) })
	if err != nil {
		return nil, err
	}
	file.(*faultyFile).direct = true
	return file, nil
}

// Space implements SpaceFS if the underlying FS does.
func (f *Faulty) Space(name string) (Space, error) {
	if err := f.disturb(OpSpace, name); err != nil {
		return Space{}, err
	}
	return SpaceOf(f.fs, name)
}

type faultyFile struct {
	File
	fs     *Faulty
	name   string
	direct bool
}

func (f *faultyFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.fs.disturb(OpRead, f.name); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, off)
}

// torn performs a failed write: it writes the start of b, and the part after the skipped bytes.
func (f *faultyFile) torn(r *Rule, b []byte, off int64) (int, error) {
	start, resume := min(r.Short, len(b)), len(b)
	if r.Skip > 0 {
		resume = min(r.Short+r.Skip, len(b))
	}
	if f.direct {
		start -= start % DirectAlignment
		resume = min(len(b), resume+DirectAlignment-1)
		resume -= resume % DirectAlignment
	}
	n, err := 0, error(nil)
	if start > 0 {
		n, err = f.File.WriteAt(b[:start], off)
	}
	if err == nil && resume < len(b) && resume > start {
		_, err = f.File.WriteAt(b[resume:], off+int64(resume))
	}
	return n, cmp.Or(err, pathError(string(OpWrite), f.name, r.Err))
}

func (f *faultyFile) WritevAt(bufs [][]byte, off int64) (int, error) {
	if r := f.fs.failing(OpWrite, f.name); r != nil {
		return f.torn(r, slices.Concat(bufs...), off)
	}
	return f.File.WritevAt(bufs, off)
}

func (f *faultyFile) WriteAt(p []byte, off int64) (int, error) {
	if r := f.fs.failing(OpWrite, f.name); r != nil {
		return f.torn(r, p, off)
	}
	return f.File.WriteAt(p, off)
}

// Write ignores Skip, because it has no offset at which to write the rest.
func (f *faultyFile) Write(p []byte) (int, error) {
	r := f.fs.failing(OpWrite, f.name)
	if r == nil {
		return f.File.Write(p)
	}
	n, err := f.File.Write(p[:min(r.Short, len(p))])
	return n, cmp.Or(err, pathError(string(OpWrite), f.name, r.Err))
}

func (f *faultyFile) Sync() error {
	if err := f.fs.disturb(OpSync, f.name); err != nil {
		return err
	}
	return f.File.Sync()
}

func (f *faultyFile) Truncate(size int64) error {
	if err := f.fs.disturb(OpTruncate, f.name); err != nil {
		return err
	}
	return f.File.Truncate(size)
}

func (f *faultyFile) Size() (int64, error) {
	if err := f.fs.disturb(OpSize, f.name); err != nil {
		return 0, err
	}
	return f.File.Size()
}

// Close closes the file even if a rule makes it fail, as a kernel does.
func (f *faultyFile) Close() error {
	fault := f.fs.disturb(OpClose, f.name)
	return cmp.Or(f.File.Close(), fault)
}

// TryReadAt implements PageCached. It models a page cache with two thirds of the file, and an empty one
// while there are rules, so that reads meet them.
func (f *faultyFile) TryReadAt(p []byte, off int64) bool {
	f.fs.mu.Lock()
	rules := len(f.fs.mu.rules)
	f.fs.mu.Unlock()
	if rules > 0 || off%3 == 0 {
		return false
	}
	n, _ := f.File.ReadAt(p, off)
	return n == len(p)
}

// Prefetch implements PageCached.
func (f *faultyFile) Prefetch(_, _ int64) {}
