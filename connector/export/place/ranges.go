package place

// Reads of a known range with one request, and listings with sizes.

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"syscall"

	"github.com/minio/minio-go/v7"

	"nyala/connector/internal/stall"
)

// ReadRange fills the buffers with consecutive bytes of a file. Unlike Open, it needs only one request to a
// bucket. A file that ends earlier is an error.
func ReadRange(ctx context.Context, p Place, name string, off int64, into ...[]byte) error {
	if h, ok := p.(*hdfs); ok {
		return h.readRange(ctx, name, off, into)
	}
	if s, ok := p.(*s3); ok {
		return s.failed("read", name, retry(func() error { return s.readRange(ctx, name, off, into) }))
	}
	r, size, err := p.Open(ctx, name)
	if err != nil {
		return err
	}
	return errors.Join(fill(io.NewSectionReader(r, off, max(0, size-off)), into), r.Close())
}

func (s *s3) readRange(ctx context.Context, name string, off int64, into [][]byte) error {
	end := off
	for _, b := range into {
		end += int64(len(b))
	}
	var options minio.GetObjectOptions
	if err := options.SetRange(off, end-1); err != nil {
		return err
	}
	body, info, err := s.get(ctx, name, options)
	if minio.ToErrorResponse(err).Code == minio.InvalidRange {
		return ErrShort
	} else if err != nil {
		return err
	}
	defer body.Close()
	switch {
	case info.Size >= 0 && info.Size < end-off:
		return ErrShort
	case info.Size > end-off:
		return errors.New("the server ignores the Range header")
	}
	if err := fill(body, into); err != ErrShort {
		return err
	}
	return io.ErrUnexpectedEOF // the connection broke
}

// ErrShort is wrapped by the error for a range that extends beyond the end of its file.
var ErrShort = errors.New("the file is shorter than expected")

func fill(from io.Reader, into [][]byte) error {
	for _, b := range into {
		if _, err := io.ReadFull(from, b); err == io.EOF || err == io.ErrUnexpectedEOF {
			return ErrShort
		} else if err != nil {
			return err
		}
	}
	return nil
}

// Entry is a file that Walk has found.
type Entry struct {
	Name       string // relative to the directory of the Walk
	Size       int64
	Unfinished bool // it is an upload that has not been committed, and its size is unknown
	Archived   bool // its storage class must be restored before it is read
	Old        bool // it is a version of the name that is not the current one; see Options.Erases
}

// Walk lists the files below a directory. They must be at most depth directories further down.
func Walk(ctx context.Context, p Place, dir string, depth int) ([]Entry, error) {
	if h, ok := p.(*hdfs); ok {
		return h.walk(ctx, dir, depth)
	}
	if s, ok := p.(*s3); ok {
		return s.walk(ctx, dir)
	}
	names, err := p.List(ctx, dir)
	if err != nil {
		return nil, err
	}
	return walkNames(ctx, p, dir, names, depth)
}

// walkNames is Walk for a Place whose listings do not tell files from directories.
func walkNames(ctx context.Context, p Place, dir string, names []string, depth int) (entries []Entry, _ error) {
	for _, name := range names {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		found, err := walkOne(ctx, p, path.Join(dir, name), depth)
		if err != nil {
			return nil, err
		}
		stall.Progress(ctx)
		for _, e := range found {
			e.Name = path.Join(name, e.Name)
			if committed, isTemporary := finalName(e.Name); isTemporary {
				e = Entry{Name: committed, Unfinished: true}
			}
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// walkOne returns the files below a directory, or a file itself, without a name.
func walkOne(ctx context.Context, p Place, name string, depth int) ([]Entry, error) {
	if depth > 0 {
		if names, err := p.List(ctx, name); !errors.Is(err, syscall.ENOTDIR) {
			if err != nil {
				return nil, err
			}
			return walkNames(ctx, p, name, names, depth-1)
		}
	}
	r, size, err := p.Open(ctx, name)
	if errors.Is(err, fs.ErrNotExist) { // it was deleted or committed meanwhile
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return []Entry{{Size: size}}, r.Close()
}
