// Package place stores the files of exports, in a directory, under a prefix of an S3 bucket, or
// in HDFS.
//
// A file is complete and durable once it has its name. Names are slash-separated paths relative to
// the destination. The error for a missing file is fs.ErrNotExist. A Place is safe for concurrent
// use. Only a large upload to HDFS has a goroutine, for which Commit and Abort wait.
package place

import (
	"context"
	"errors"
	"io"
	"net"
	"path/filepath"
	"strings"

	"nyala/configs"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// Place is an export's destination: a directory, a prefix in a bucket, or a directory in HDFS.
type Place interface {
	// URI returns the name by which engines refer to a file, or to the destination if name is "".
	URI(name string) string
	// Create starts writing a file. No other writer may use the same name, except with Options.SharesNames.
	Create(ctx context.Context, name string) (Upload, error)
	// Put creates or replaces a small file.
	Put(ctx context.Context, name string, data []byte) error
	// PutNew creates a small file, or returns fs.ErrExist. Only one of several concurrent callers
	// succeeds. Even that caller may get an error if the response is lost.
	PutNew(ctx context.Context, name string, data []byte) error
	// Open opens a file for reading until ctx is done.
	Open(ctx context.Context, name string) (r rowset.ReaderAt, size int64, err error)
	// List returns the base names of the files in a directory. A missing directory is empty.
	List(ctx context.Context, dir string) ([]string, error)
	// Sweep removes the files in a directory that garbage selects, including incomplete uploads. It
	// continues after a file that it cannot remove.
	Sweep(ctx context.Context, dir string, garbage func(name string) bool) error
	// Close closes idle connections.
	Close()
}

// Aborter is implemented by every Place that Open returns.
type Aborter interface {
	// AbortUploads is Sweep for incomplete uploads alone. A complete file with the same name stays.
	AbortUploads(ctx context.Context, dir string, garbage func(name string) bool) error
}

// Upload is a file that is being written. The caller must call Commit or Abort.
type Upload interface {
	io.Writer
	Commit() error
	Abort() error
}

// Options describe how to access destinations.
type Options struct {
	FS  vfs.FS                      // for local directories
	S3  configs.S3                  // unset fields are taken from Env
	Env func(string) (string, bool) // like os.LookupEnv
	// SharesNames allows several writers to create the same name, with the same content.
	SharesNames bool
	// Erases makes Walk and Sweep cover all that a bucket stores under a name, including its old versions.
	// Without it they leave those alone, because the bucket's owner may keep them on purpose.
	Erases bool

	HDFS    configs.HDFS // unset fields are taken from Env
	Private bool         // only their owner may read new files in HDFS; for a directory, FS decides that
	// Dial connects to the servers of a bucket or of HDFS. nil means TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// IsS3 reports whether a destination is a bucket.
func IsS3(to string) bool { return strings.HasPrefix(to, "s3://") }

// Open returns the destination that to names: s3://BUCKET/PREFIX, webhdfs://HOST:PORT/PATH,
// swebhdfs://HOST:PORT/PATH, or a directory. It sends no requests.
func Open(to string, o Options) (Place, error) {
	if IsS3(to) {
		return openS3(to, o)
	}
	if configs.IsHDFS(to) {
		return openHDFS(to, o)
	}
	root, err := filepath.Abs(to)
	return &folder{fs: o.FS, root: filepath.ToSlash(root), sharesNames: o.SharesNames}, err
}

// Read returns the content of a small file.
func Read(ctx context.Context, p Place, name string) ([]byte, error) {
	if h, ok := p.(*hdfs); ok {
		return h.readAll(ctx, name)
	}
	r, size, err := p.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	data := make([]byte, size)
	_, err = io.ReadFull(io.NewSectionReader(r, 0, size), data)
	return data, errors.Join(err, r.Close())
}

// Write creates a file with the content of from. No other writer may use the same name.
func Write(ctx context.Context, p Place, name string, from io.Reader) error {
	u, err := p.Create(ctx, name)
	if err != nil {
		return err
	}
	return commitFrom(u, from)
}

func commitFrom(u Upload, from io.Reader) error {
	if _, err := io.Copy(u, from); err != nil {
		return errors.Join(err, u.Abort())
	}
	return u.Commit()
}
