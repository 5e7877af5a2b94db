package store

// Keeps the files of an unfinished copy over a restart.

import (
	"cmp"
	"path"
	"time"

	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
)

// copyAbandoned is how long an open tablet keeps the files of a copy that does not continue.
const copyAbandoned = time.Hour

// adoptPreparedLocked keeps those of the unused files that an earlier Prepare has left, unless the tablet
// has since passed them. The caller holds the directory's lock.
func (t *Tablet) adoptPreparedLocked(unused []string) {
	t.preparedAt = time.Now()
	for _, full := range unused {
		if name := path.Base(full); disk.IsPrepared(name) && manifest.LogIndexOfFile(name) > t.mu.durable.Index {
			t.prepared[name] = false
			t.files.Use(name)
		}
	}
}

// isComplete reports whether an adopted file has the wanted content, durably. A crash may have
// interrupted its download or its sync.
func (t *Tablet) isComplete(temp string, want manifest.File) bool {
	full := path.Join(t.dir, temp)
	if verifyFile(t.fs, full, want) != nil {
		return false
	}
	f, err := t.fs.OpenFile(full)
	if err != nil {
		return false
	}
	return cmp.Or(f.Sync(), f.Close()) == nil
}

// expirePrepared discards the files of an abandoned copy.
func (t *Tablet) expirePrepared() {
	t.files.Lock()
	defer t.files.Unlock()
	if len(t.prepared) > 0 && t.preparing.Load() == 0 && time.Since(t.preparedAt) > copyAbandoned {
		t.discardPreparedLocked(nil)
	}
}
