package rowset

// Streams to an io.Writer, such as a response, an upload or a buffer.

import (
	"io"

	"nyala/store/schema"
)

// streamFile is the destination of a Stream, which writes sequentially.
type streamFile interface {
	io.WriterAt
	io.Closer
	Sync() error
}

// NewStreamTo starts a Parquet file that is written to w in 1 MiB pieces. It never closes w.
func NewStreamTo(w io.Writer, s *schema.Schema, o Options) (*Stream, error) {
	return newStream(s, o, func() (streamFile, error) { return inOrder{w}, nil })
}

type inOrder struct{ w io.Writer }

func (o inOrder) WriteAt(b []byte, _ int64) (int, error) { return o.w.Write(b) }
func (inOrder) Sync() error                              { return nil }
func (inOrder) Close() error                             { return nil }

// Size returns the size in bytes of the row groups written so far.
func (s *Stream) Size() int64 { return s.parquet.out.size() }
