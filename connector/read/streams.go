package read

// Streams that wrap other streams.

import (
	"io"

	"nyala/connector/read/query"
	"nyala/store/batch"
)

// Each passes every batch of a stream to a function, until the stream ends or the function fails.
func Each(s query.Stream, visit func(*batch.Batch) error) error {
	for {
		b, err := s.Next()
		if err == io.EOF {
			return nil
		}
		if err == nil {
			err = visit(b)
		}
		if err != nil {
			return err
		}
	}
}

func countRows(s query.Stream) (total int64, err error) {
	err = Each(s, func(b *batch.Batch) error {
		total += int64(b.Rows)
		return nil
	})
	return total, err
}

// sequence concatenates streams. Each is opened when the previous one has ended.
type sequence struct {
	left []func() (query.Stream, error) // not opened yet
	now  query.Stream                   // nil if the next one must be opened
}

// Next implements query.Stream.
func (s *sequence) Next() (*batch.Batch, error) {
	for {
		if s.now == nil {
			if len(s.left) == 0 {
				return nil, io.EOF
			}
			if err := s.open(); err != nil {
				return nil, err
			}
		}
		if b, err := s.now.Next(); err != io.EOF {
			return b, err
		}
		if err := s.Close(); err != nil {
			return nil, err
		}
	}
}

// open opens the next stream.
func (s *sequence) open() error {
	now, err := s.left[0]()
	if err == nil {
		s.now, s.left = now, s.left[1:]
	}
	return err
}

// Close implements query.Stream.
func (s *sequence) Close() error {
	if s.now == nil {
		return nil
	}
	now := s.now
	s.now = nil
	return now.Close()
}

// counted reports the number of rows that a stream returns.
type counted struct {
	query.Stream
	report func(rows int)
}

// Next implements query.Stream.
func (c *counted) Next() (*batch.Batch, error) {
	b, err := c.Stream.Next()
	if err == nil {
		c.report(b.Rows)
	}
	return b, err
}

// limited ends a stream after a number of rows.
type limited struct {
	query.Stream
	left int64
}

// Next implements query.Stream.
func (l *limited) Next() (*batch.Batch, error) {
	if l.left == 0 {
		return nil, io.EOF
	}
	b, err := l.Stream.Next()
	if err != nil {
		return nil, err
	}
	if int64(b.Rows) > l.left {
		b = b.Head(int(l.left))
	}
	l.left -= int64(b.Rows)
	return b, nil
}
