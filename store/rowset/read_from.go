package rowset

// A File that does not lie on a disk.

import (
	"errors"
	"fmt"
	"io"
)

// ReaderAt is all that is needed to read a file.
type ReaderAt interface {
	io.ReaderAt
	io.Closer
}

// OpenReader is OpenFile for the size bytes of r. name is for errors. It closes r if it fails, and
// the File does otherwise.
func OpenReader(name string, r ReaderAt, size int64) (*File, error) {
	p := &parquetFile{sharedFile: &sharedFile{name: name, size: size, first: r}}
	if err := p.load(); err != nil {
		return nil, errors.Join(fmt.Errorf("rowset: %s: %w", name, err), r.Close())
	}
	return &File{p}, nil
}
