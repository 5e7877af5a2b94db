package store

import (
	"errors"
	"io/fs"
	"path"
	"syscall"
	"testing"

	"nyala/store/vfs"
)

// Running out of file descriptors while opening a tablet does not count as damage.
func TestTooManyOpenFiles(t *testing.T) {
	w := newDamageFixture(t)
	rowSet := vfs.NewFaulty(w.disk(t, "", nil))
	m, err := NewManager(ManagerOptions{FS: rowSet, Dir: path.Dir(w.good.dir), FlushBytes: 1 << 40})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	for _, file := range []string{"manifest", "*.keys", "*.parquet"} {
		remove := rowSet.Add(vfs.Rule{Path: file, Err: &fs.PathError{Op: "open", Path: file, Err: syscall.EMFILE}})
		_, err := m.OpenAbove(w.good.Spec(), w.first)
		if !vfs.OutOfFiles(err) || errors.Is(err, ErrDamaged) {
			t.Errorf("%s: got %v, want an error other than ErrDamaged", file, err)
		}
		remove()
	}
	if _, err := m.OpenAbove(w.good.Spec(), w.first); err != nil {
		t.Error(err)
	}
}
