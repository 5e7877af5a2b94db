package rowset

// Opens a File from something other than a file system.

import (
	"errors"
	"fmt"
	"io"
)

// ReaderAt is the minimal interface for reading a file.
type ReaderAt interface {
	io.ReaderAt
	io.Closer
}

// OpenReader is like OpenFile for the size bytes of r. name is used in errors. On failure it closes
// r, and otherwise the File owns it.
func OpenReader(name string, r ReaderAt, size int64) (*File, error) {
	p := &parquetFile{sharedFile: &sharedFile{name: name, size: size, first: r}}
	if err := p.load(); err != nil {
		return nil, errors.Join(fmt.Errorf("rowset: %s: %w", name, err), r.Close())
	}
	return &File{p}, nil
}
