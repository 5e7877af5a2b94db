package vfs

// A pool of file descriptors, which opens files on demand.

import (
	"container/list"
	"errors"
	"os"
	"sync"
	"syscall"
)

// Pool is an FS that limits the number of open read-only files. It keeps the most recently used
// ones open, and reopens the others on demand, so a process can use many more files than its
// descriptor limit. Files for writing stay open.
//
// Files are reopened by name, so a replacement or removal may become visible.
type Pool struct {
	FS
	limit int
	mu    struct {
		sync.Mutex
		open int       // files that are open or being opened
		idle list.List // open but unused *pooledFile values, most recently used first
	}
}

// NewPool returns a Pool that keeps about limit files open. It exceeds the limit only while more
// are being read at once.
func NewPool(fsys FS, limit int) *Pool { return &Pool{FS: fsys, limit: limit} }

// Space implements SpaceFS.
func (p *Pool) Space(name string) (Space, error) { return SpaceOf(p.FS, name) }

// Open implements FS.
func (p *Pool) Open(name string) (File, error) {
	f := &pooledFile{pool: p, name: name}
	if err := f.use(func(File) error { return nil }); err != nil {
		return nil, err
	}
	return f, nil
}

// OpenDirect implements DirectFS.
func (p *Pool) OpenDirect(name string) (File, error) { return OpenDirect(p.FS, name) }

// closeIdle closes the least recently used files until at most limit are open, or none is idle.
func (p *Pool) closeIdle(limit int) error {
	var unused []File
	p.mu.Lock()
	for p.mu.open > limit && p.mu.idle.Len() > 0 {
		f := p.mu.idle.Remove(p.mu.idle.Back()).(*pooledFile)
		unused = append(unused, f.file)
		f.file, f.idle = nil, nil
		p.mu.open--
	}
	p.mu.Unlock()
	var err error
	for _, f := range unused {
		err = errors.Join(err, f.Close())
	}
	return err
}

// openNow opens a file. If the process is out of descriptors, it closes the idle files and retries.
func (p *Pool) openNow(name string) (File, error) {
	f, err := p.FS.Open(name)
	if OutOfFiles(err) {
		if err := p.closeIdle(0); err != nil {
			return nil, err
		}
		f, err = p.FS.Open(name)
	}
	return f, err
}

// OutOfFiles reports whether err means that the process or system has too many open files. Such an
// error says nothing about the file itself.
func OutOfFiles(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// FileLimit returns how many files the process may have open.
func FileLimit() int {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
		return 1024 // the usual default
	}
	return int(min(l.Cur, 1<<20))
}

// pooledFile is a file of a Pool. The pool's lock guards all fields except pool and name.
type pooledFile struct {
	pool   *Pool
	name   string
	file   File          // nil if it is not open
	users  int           // number of calls in progress
	idle   *list.Element // its element in the pool's list; nil while it is in use or not open
	closed bool
}

// use calls do with the open file.
func (f *pooledFile) use(do func(File) error) error {
	file, err := f.take()
	if err != nil {
		return err
	}
	return errors.Join(do(file), f.release())
}

func (f *pooledFile) take() (File, error) {
	p := f.pool
	p.mu.Lock()
	if f.closed {
		p.mu.Unlock()
		return nil, &os.PathError{Op: "read", Path: f.name, Err: os.ErrClosed}
	}

	// Only idle files are closed, so leaving the list protects the file until release.
	f.users++
	if f.idle != nil {
		p.mu.idle.Remove(f.idle)
		f.idle = nil
	}
	if f.file != nil {
		defer p.mu.Unlock()
		return f.file, nil
	}

	// The file counts as open already, so that concurrent calls make space for it.
	p.mu.open++
	p.mu.Unlock()
	file, err := p.openNow(f.name) // without the lock, because a disk may hang
	p.mu.Lock()
	if err == nil && f.file == nil {
		f.file = file
		defer p.mu.Unlock()
		return file, nil
	}

	// This call has failed, or a concurrent one was faster. In the latter case it uses the other's
	// file, whether or not its own attempt succeeded.
	p.mu.open--
	opened := f.file
	if opened == nil {
		f.users--
	}
	p.mu.Unlock()
	if err == nil {
		err = file.Close()
	} else if opened != nil {
		err = nil
	}
	return opened, err
}

func (f *pooledFile) release() error {
	p := f.pool
	p.mu.Lock()
	f.users--
	switch {
	case f.users > 0 || f.file == nil:
		p.mu.Unlock()
		return nil
	case f.closed:
		file := f.file
		f.file = nil
		p.mu.open--
		p.mu.Unlock()
		return file.Close()
	}
	f.idle = p.mu.idle.PushFront(f)
	p.mu.Unlock()
	return p.closeIdle(p.limit)
}

// Close implements File. Calls in progress can still use the open file.
func (f *pooledFile) Close() error {
	p := f.pool
	p.mu.Lock()
	if f.closed {
		p.mu.Unlock()
		return &os.PathError{Op: "close", Path: f.name, Err: os.ErrClosed}
	}
	f.closed = true
	file := f.file
	if f.users > 0 || file == nil {
		p.mu.Unlock()
		return nil
	}
	p.mu.idle.Remove(f.idle)
	f.idle, f.file = nil, nil
	p.mu.open--
	p.mu.Unlock()
	return file.Close()
}

// ReadAt implements File.
func (f *pooledFile) ReadAt(b []byte, off int64) (n int, err error) {
	file, err := f.take()
	if err != nil {
		return 0, err
	}
	n, err = file.ReadAt(b, off)
	if failed := f.release(); failed != nil {
		err = errors.Join(err, failed)
	}
	return n, err
}

// TryReadAt implements PageCached. It neither opens the file nor keeps it open, because opening and
// closing may block. If the file is closed meanwhile, the read fails.
func (f *pooledFile) TryReadAt(b []byte, off int64) bool {
	p := f.pool
	p.mu.Lock()
	file := f.file
	if f.idle != nil {
		p.mu.idle.MoveToFront(f.idle)
	}
	p.mu.Unlock()
	return TryReadAt(file, b, off)
}

// Prefetch implements PageCached. The read that follows reports any error.
func (f *pooledFile) Prefetch(off, n int64) {
	_ = f.use(func(file File) error {
		Prefetch(file, off, n)
		return nil
	})
}

// Size implements File.
func (f *pooledFile) Size() (size int64, err error) {
	err = f.use(func(file File) error {
		size, err = file.Size()
		return err
	})
	return size, err
}

// readOnlyError returns the error of all methods that write.

func (f *pooledFile) readOnlyError() error {
	return &os.PathError{Op: "write", Path: f.name, Err: os.ErrPermission}
}

// WriteAt implements File.
func (f *pooledFile) WriteAt([]byte, int64) (int, error) { return 0, f.readOnlyError() }

// Write implements File.
func (f *pooledFile) Write([]byte) (int, error) { return 0, f.readOnlyError() }

// WritevAt implements File.
func (f *pooledFile) WritevAt([][]byte, int64) (int, error) { return 0, f.readOnlyError() }

// Sync implements File.
func (f *pooledFile) Sync() error { return f.readOnlyError() }

// Truncate implements File.
func (f *pooledFile) Truncate(int64) error { return f.readOnlyError() }
