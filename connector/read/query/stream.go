package query

// Streams of batches between nodes, and from nodes to commands.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"nyala/internal/codes"
	"nyala/store/batch"
)

// A stream is a sequence of frames:
//
//	4  length n of the entry, little endian; 0: the end; 0xffffffff: an error follows
//	n  an entry of kind Rows (package batch)
//
// An error is its text and then its code (package codes), each after a 4-byte length. A stream that stops
// without an end or an error was truncated, and the reader returns ErrCut so that a partial result never
// looks complete.

const (
	frameEnd   = 0
	frameError = 1<<32 - 1
	frameMax   = 256 << 20
	textMax    = 64 << 10 // of an error
)

// ErrCut means that a stream of rows ended before its end frame.
var ErrCut = errors.New("the stream of rows was truncated")

// StreamWriter writes batches as frames.
type StreamWriter struct {
	w   io.Writer
	buf []byte
}

// NewStreamWriter writes to w. The caller completes the stream with End or Fail.
func NewStreamWriter(w io.Writer) *StreamWriter { return &StreamWriter{w: w} }

// Write sends one batch.
func (s *StreamWriter) Write(b *batch.Batch) error {
	s.buf = batch.AppendRows(s.buf[:0], b, batch.Header{})
	var head [4]byte
	binary.LittleEndian.PutUint32(head[:], uint32(len(s.buf)))
	if _, err := s.w.Write(head[:]); err != nil {
		return err
	}
	_, err := s.w.Write(s.buf)
	return err
}

// End signals that all rows were sent.
func (s *StreamWriter) End() error {
	var head [4]byte
	_, err := s.w.Write(head[:])
	return err
}

// Fail ends the stream with an error that the reader will return.
func (s *StreamWriter) Fail(cause error) error {
	out := binary.LittleEndian.AppendUint32(nil, frameError)
	for _, text := range []string{cause.Error(), codes.Of(cause)} {
		text = text[:min(len(text), textMax)]
		out = binary.LittleEndian.AppendUint32(out, uint32(len(text)))
		out = append(out, text...)
	}
	_, err := s.w.Write(out)
	return err
}

// StreamReader reads what a StreamWriter wrote.
type StreamReader struct{ r io.Reader }

// NewStreamReader reads from r.
func NewStreamReader(r io.Reader) *StreamReader { return &StreamReader{r} }

// Next returns the next batch, in newly allocated memory. It returns io.EOF after the end frame,
// ErrCut if the stream stopped before it, and the sender's error if there was one.
func (s *StreamReader) Next() (*batch.Batch, error) {
	n, err := s.length()
	if err != nil {
		return nil, err
	}
	switch {
	case n == frameEnd:
		return nil, io.EOF
	case n == frameError:
		return nil, s.sendersError()
	case n > frameMax:
		return nil, fmt.Errorf("query: frame of %d bytes, want at most %d", n, frameMax)
	}
	entry := make([]byte, n)
	if _, err := io.ReadFull(s.r, entry); err != nil {
		return nil, fmt.Errorf("query: %w: %w", ErrCut, err)
	}
	p, err := batch.ParseWrite(entry)
	if err != nil {
		return nil, err
	}
	return &p.Batch, nil
}

// sendersError reads the rest of an error frame. The code lets a node that passes the rows on tell its client
// whether to try again.
func (s *StreamReader) sendersError() error {
	text, err := s.text()
	if err != nil {
		return err
	}
	code, err := s.text()
	if err != nil || code == "" {
		return errors.New(text)
	}
	return codes.Errorf(code, "%s", text)
}

func (s *StreamReader) text() (string, error) {
	n, err := s.length()
	if err != nil {
		return "", err
	}
	text := make([]byte, min(n, textMax))
	if _, err := io.ReadFull(s.r, text); err != nil {
		return "", fmt.Errorf("query: %w: %w", ErrCut, err)
	}
	return string(text), nil
}

func (s *StreamReader) length() (uint32, error) {
	var head [4]byte
	if _, err := io.ReadFull(s.r, head[:]); err != nil {
		return 0, fmt.Errorf("query: %w: %w", ErrCut, err)
	}
	return binary.LittleEndian.Uint32(head[:]), nil
}
