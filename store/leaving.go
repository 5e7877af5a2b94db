package store

// Files that no manifest names go with the last scan that reads them, unless they have come back.

import (
	"path"
	"sync"
)

// leavingFiles are the files that wait for the end of a scan, by path. Such a file can come back: a
// manifest of another replica may be from before a compaction that was carried out here. It names the
// sources again, and then the log brings the merged file again.
type leavingFiles struct {
	mu    sync.Mutex
	files map[string]*leavingFile
}

type leavingFile struct {
	removed chan struct{} // closed when it is; nil until that begins
}

// add notes a file, and returns what deletes it by remove, if nobody has kept it.
func (l *leavingFiles) add(name string, remove func()) (gone func()) {
	f := &leavingFile{}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.files == nil {
		l.files = map[string]*leavingFile{}
	}
	l.files[name] = f
	return func() {
		l.mu.Lock()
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

// keep is called before a file gets a name that a manifest will have. From then on the end of a scan
// deletes no file of that name.
func (l *leavingFiles) keep(name string) {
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

// removeWithLast gives a DiskRowSet up that no manifest names any more. Its files go with the last
// scan that reads them.
func (t *Tablet) removeWithLast(d *diskRowSet) {
	var gone [2]func()
	for i, name := range d.names() {
		gone[i] = t.manager.leaving.add(path.Join(t.dir, name), func() { t.remove(name) })
	}
	d.gone = func() {
		gone[0]()
		gone[1]()
	}
	d.release()
}
