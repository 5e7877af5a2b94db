package rowset

// A Stream into something that is no file: an answer, an upload, memory.

import (
	"io"

	"nyala/store/schema"
)

// streamFile is what a Stream needs of its file. It writes from front to back.
type streamFile interface {
	io.WriterAt
	io.Closer
	Sync() error
}

// NewStreamTo begins a Parquet file in w, which gets it in pieces of 1 MiB. It never closes w.
func NewStreamTo(w io.Writer, s *schema.Schema, o Options) (*Stream, error) {
	return newStream(s, o, func() (streamFile, error) { return inOrder{w}, nil })
}

type inOrder struct{ w io.Writer }

func (o inOrder) WriteAt(b []byte, _ int64) (int, error) { return o.w.Write(b) }
func (inOrder) Sync() error                              { return nil }
func (inOrder) Close() error                             { return nil }

// Size is the number of bytes of the row groups that are written.
func (s *Stream) Size() int64 { return s.parquet.out.size() }
