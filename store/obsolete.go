package store

// Deletes obsolete files when their last scan ends, unless a manifest lists them again.

import (
	"path"
	"sync"
)

// obsoleteFiles tracks, by path, the files whose deletion waits for a scan to end. Such a file can
// be needed again: another replica's manifest may predate a compaction that was executed here. It
// then lists the inputs again, and replaying the log recreates the output.
type obsoleteFiles struct {
	mu    sync.Mutex
	files map[string]*obsoleteFile
	pins  map[string]int // counts the Pins of each file
}

type obsoleteFile struct {
	removed chan struct{} // closed once the file is removed; nil until removal starts
	retry   func()        // set if only Pins delay the removal
}

// add registers a file. The returned function calls remove, unless keep was called for the file in
// the meantime.
func (l *obsoleteFiles) add(name string, remove func()) (gone func()) {
	f := &obsoleteFile{}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.files == nil {
		l.files = map[string]*obsoleteFile{}
	}
	l.files[name] = f
	return func() {
		l.mu.Lock()
		if l.pins[name] > 0 {
			f.retry = gone
			l.mu.Unlock()
			return
		}
		if l.files[name] != f {
			l.mu.Unlock()
			return
		}
		f.removed = make(chan struct{})
		l.mu.Unlock()
		remove()
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.files[name] == f {
			delete(l.files, name)
		}
		close(f.removed)
	}
}

// has reports whether the deletion of a file waits for a scan.
func (l *obsoleteFiles) has(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.files[name] != nil
}

// pin adds 1 or -1 to the Pins of files, and removes those that have waited for their last one.
func (l *obsoleteFiles) pin(names []string, delta int) {
	var due []func()
	l.mu.Lock()
	if l.pins == nil {
		l.pins = map[string]int{}
	}
	for _, name := range names {
		l.pins[name] += delta
		if l.pins[name] != 0 {
			continue
		}
		delete(l.pins, name)
		if f := l.files[name]; f != nil && f.retry != nil {
			due, f.retry = append(due, f.retry), nil
		}
	}
	l.mu.Unlock()
	for _, retry := range due {
		retry()
	}
}

func (l *obsoleteFiles) pinned(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pins[name] > 0
}

// keep must be called before a file gets a name that a manifest will list. It cancels any pending
// deletion of that name.
func (l *obsoleteFiles) keep(name string) {
	var removed chan struct{}
	l.mu.Lock()
	if f := l.files[name]; f != nil && f.removed != nil {
		removed = f.removed
	} else {
		delete(l.files, name)
	}
	l.mu.Unlock()
	if removed != nil {
		<-removed
	}
}

// removeWhenUnused releases a DiskRowSet that no manifest lists any more. Its files are deleted
// when the last scan of them ends.
func (t *Tablet) removeWhenUnused(d *diskRowSet) {
	var gone [2]func()
	for i, name := range d.names() {
		gone[i] = t.manager.obsolete.add(path.Join(t.dir, name), func() { t.remove(name) })
	}
	d.gone = func() {
		gone[0]()
		gone[1]()
	}
	d.release()
}
