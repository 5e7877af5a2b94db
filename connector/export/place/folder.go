package place

// A Place backed by a local directory.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"nyala/store/rowset"
	"nyala/store/vfs"
)

const (
	tempSuffix = ".tmp"        // same as in vfs.ReplaceFile
	lockName   = ".nyala.lock" // held while writing a file that others may also write
)

type folder struct {
	fs   vfs.FS
	root string // absolute
	// sharesNames gives each writer its own temporary file. Otherwise one could commit what another has begun.
	sharesNames bool
}

// writerMark precedes the random part of a temporary name.
const writerMark = "~"

// finalName returns the name that a file has after its upload.
func finalName(name string) (_ string, isTemporary bool) {
	if final, isStaged := stagedFor(name); isStaged {
		return final, true
	}
	name, isTemporary = strings.CutSuffix(name, tempSuffix)
	if i := strings.LastIndex(name, writerMark); isTemporary && i >= 0 && !strings.Contains(name[i:], "/") {
		name = name[:i]
	}
	return name, isTemporary
}

func (f *folder) URI(name string) string { return path.Join(f.root, name) }

func (f *folder) Close() {}

func (f *folder) Create(_ context.Context, name string) (Upload, error) {
	name = f.URI(name)
	if err := vfs.MakeDir(f.fs, path.Dir(name)); err != nil {
		return nil, err
	}
	temp := name + tempSuffix
	if f.sharesNames {
		temp = name + writerMark + rand.Text() + tempSuffix
	}
	file, err := f.fs.Create(temp)
	if err != nil {
		return nil, err
	}
	return &tempFile{file, f.fs, temp, name}, nil
}

type tempFile struct {
	vfs.File
	fs          vfs.FS
	temp, final string
}

func (t *tempFile) Commit() error {
	if err := errors.Join(t.Sync(), t.Close()); err != nil {
		return err
	}
	if err := t.fs.Rename(t.temp, t.final); err != nil {
		return err
	}
	return t.fs.SyncDir(path.Dir(t.final))
}

func (t *tempFile) Abort() error { return errors.Join(t.Close(), t.fs.Remove(t.temp)) }

func (f *folder) Put(_ context.Context, name string, data []byte) error {
	return f.locked(f.URI(name), func(name string) error { return f.replace(name, data) })
}

func (f *folder) PutNew(_ context.Context, name string, data []byte) error {
	return f.locked(f.URI(name), func(name string) error {
		if _, err := f.fs.Stat(name); err == nil {
			return fmt.Errorf("%s: %w", name, fs.ErrExist)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return f.replace(name, data)
	})
}

// replace removes the temporary name first, because after a power failure it may be a second link
// to the file.
func (f *folder) replace(name string, data []byte) error {
	if err := f.remove(name + tempSuffix); err != nil {
		return err
	}
	return vfs.ReplaceFile(f.fs, name, data)
}

func (f *folder) remove(name string) error {
	if err := f.fs.Remove(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (f *folder) locked(name string, write func(name string) error) error {
	if err := vfs.MakeDir(f.fs, path.Dir(name)); err != nil {
		return err
	}
	lock, err := f.fs.Lock(f.URI(lockName))
	if err != nil {
		return fmt.Errorf("lock %s: %w", f.URI(lockName), err)
	}
	return errors.Join(write(name), lock.Close())
}

func (f *folder) Open(_ context.Context, name string) (rowset.ReaderAt, int64, error) {
	size, err := f.fs.Stat(f.URI(name))
	if err != nil {
		return nil, 0, err
	}
	file, err := f.fs.Open(f.URI(name))
	return file, size, err
}

func (f *folder) List(_ context.Context, dir string) ([]string, error) {
	names, err := f.fs.List(f.URI(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return names, err
}

func (f *folder) Sweep(ctx context.Context, dir string, garbage func(string) bool) error {
	return f.sweep(ctx, dir, func(final string, _ bool) bool { return garbage(final) })
}

func (f *folder) AbortUploads(ctx context.Context, dir string, garbage func(string) bool) error {
	return f.sweep(ctx, dir, func(final string, isTemporary bool) bool { return isTemporary && garbage(final) })
}

func (f *folder) sweep(ctx context.Context, dir string, garbage func(final string, isTemporary bool) bool) error {
	names, err := f.List(ctx, dir)
	if err != nil {
		return err
	}
	removed := false
	err = removeEach(ctx, names, func(name string) error {
		if !garbage(finalName(name)) {
			return nil
		}
		removed = true
		return f.remove(f.URI(path.Join(dir, name)))
	})
	if removed { // a power failure must not bring purged files back
		return errors.Join(err, f.fs.SyncDir(f.URI(dir)))
	}
	return err
}
