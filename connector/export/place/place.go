// Package place keeps the files of exports: in a folder, or under a prefix of an S3 bucket.
//
// A file is whole and durable once it has its name. Names are slash paths below the place. The error
// for a missing file is fs.ErrNotExist. The package has no goroutines, and a Place may be used by many.
package place

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"strings"

	"nyala/configs"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// Place is a folder, or a prefix in a bucket.
type Place interface {
	// URI returns what engines call a file, or the place itself if name is "".
	URI(name string) string
	// Create begins a file whose name nobody else writes.
	Create(ctx context.Context, name string) (Upload, error)
	// Put writes a small file, or replaces it.
	Put(ctx context.Context, name string, data []byte) error
	// PutNew writes a small file, or returns fs.ErrExist. Of several callers one wins. The winner may
	// get an error, too, if the answer was lost.
	PutNew(ctx context.Context, name string, data []byte) error
	// Open opens a file for reads until ctx ends.
	Open(ctx context.Context, name string) (r rowset.ReaderAt, size int64, err error)
	// List returns the names in a directory, without the directory. A missing one is empty.
	List(ctx context.Context, dir string) ([]string, error)
	// Sweep removes the files of a directory that garbage chooses, also those that were only begun.
	Sweep(ctx context.Context, dir string, garbage func(name string) bool) error
	// Close ends idle connections.
	Close()
}

// Upload is a file that is being written. The caller ends it by Commit or by Abort.
type Upload interface {
	io.Writer
	Commit() error
	Abort() error
}

// Options say how places are reached.
type Options struct {
	FS  vfs.FS                      // has the folders
	S3  configs.S3                  // what is not given here comes from Env
	Env func(string) (string, bool) // as os.LookupEnv
}

// IsS3 tells whether a destination names a bucket.
func IsS3(to string) bool { return strings.HasPrefix(to, "s3://") }

// Open returns the place that to names: s3://BUCKET/PREFIX, or a folder. It asks nobody yet.
func Open(to string, o Options) (Place, error) {
	if IsS3(to) {
		return openS3(to, o)
	}
	root, err := filepath.Abs(to)
	return &folder{fs: o.FS, root: filepath.ToSlash(root)}, err
}

// Read returns the content of a small file.
func Read(ctx context.Context, p Place, name string) ([]byte, error) {
	r, size, err := p.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	data := make([]byte, size)
	_, err = io.ReadFull(io.NewSectionReader(r, 0, size), data)
	return data, errors.Join(err, r.Close())
}

// Write makes a file of all that from gives. Nobody else may write its name.
func Write(ctx context.Context, p Place, name string, from io.Reader) error {
	u, err := p.Create(ctx, name)
	if err != nil {
		return err
	}
	if _, err := io.Copy(u, from); err != nil {
		return errors.Join(err, u.Abort())
	}
	return u.Commit()
}
