package raftlog

// Transfers a group's files between nodes.

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"sync"
	"time"
)

// A file has a connection to itself, so that it never blocks the groups. The reader requests a
// group, name and offset. It receives checksummed data frames, and a final frame that marks the
// file as complete. An interrupted stream is therefore an error, never a short file. After a
// complete file, the reader may request another.

// fileBuffer only needs to hold frame headers. Payloads bypass it.
const fileBuffer = 4 << 10

// Fetch opens a file of a group on another node, at an offset. Each frame must arrive within
// Timings.Stall. Cancelling ctx aborts the stream.
func (l *Log) Fetch(ctx context.Context, node string, group GroupID, name string, off int64) (io.ReadCloser, error) {
	if l.ending.Load() {
		return nil, ErrStopped
	}
	if err := l.Down(node); err != nil {
		return nil, fmt.Errorf("raftlog: fetch %s of group %d from %s: %w: %w", name, group, node, ErrUnavailable, err)
	}

	var request encoder
	request.u64(uint64(group))
	request.u64(uint64(off))
	request.string(name)

	open := func(conn net.Conn, limit time.Duration) (io.ReadCloser, error) {
		stream := &fileStream{log: l, conn: conn, r: bufio.NewReaderSize(conn, fileBuffer), node: node, name: name}

		// Only closing the connection interrupts a read that is blocked on it.
		stream.stopCaller = context.AfterFunc(ctx, func() { conn.Close() })
		stream.stopLog = context.AfterFunc(l.ctx, func() { conn.Close() })
		if err := stream.open(&message{kind: kindFetch, id: 1, meta: request.b}, limit); err != nil {
			stream.Close()
			return nil, fmt.Errorf("raftlog: fetch %s of group %d from %s: %w", name, group, node, err)
		}
		return stream, nil
	}

	// An idle connection saves a dial and a handshake, but the sender may have closed it. So only
	// the sender's own answer is final, and any other failure is retried on a new connection.
	if conn := l.idleFiles.take(node); conn != nil {
		if stream, err := open(conn, dialLimit); err == nil || errors.As(err, new(*remoteError)) {
			return stream, err
		}
	}

	dialCtx, cancel := context.WithTimeout(ctx, dialLimit)
	defer cancel()
	conn, _, err := l.dial(dialCtx, node, purposeFile)
	if err != nil {
		return nil, fmt.Errorf("raftlog: fetch %s of group %d: %w: %w", name, group, ErrUnavailable, err)
	}
	return open(conn, l.o.Timings.Stall)
}

// fileStream is the receiving side of a file.
type fileStream struct {
	log                 *Log
	conn                net.Conn
	r                   *bufio.Reader
	node, name          string
	buf                 [frameHeaderBytes]byte
	chunk, rest         []byte
	err                 error
	stopCaller, stopLog func() bool
}

func (s *fileStream) open(m *message, limit time.Duration) error {
	if err := s.conn.SetDeadline(time.Now().Add(limit)); err != nil {
		return err
	}
	if _, err := s.conn.Write(m.startFrame()); err != nil {
		return err
	}
	answer, err := (&frameReader{r: s.r}).next()
	if err != nil {
		return noEOF(err)
	}
	_, err = decodeStatus(answer.meta)
	var remote *remoteError
	if errors.As(err, &remote) && remote.status == statusUnavailable {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return err
}

func (s *fileStream) Read(p []byte) (int, error) {
	for len(s.rest) == 0 && s.err == nil {
		s.err = s.next()
	}
	if len(s.rest) == 0 {
		return 0, s.err
	}
	n := copy(p, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

// next reads one frame, and verifies it before any of its bytes are returned.
func (s *fileStream) next() error {
	if err := s.conn.SetReadDeadline(time.Now().Add(s.log.o.Timings.Stall)); err != nil {
		return err
	}
	header, err := readHeader(s.r, &s.buf)
	if err != nil {
		return fmt.Errorf("raftlog: fetch %s: %w", s.name, noEOF(err))
	}
	if header.length > chunkBytes {
		return fmt.Errorf("raftlog: fetch %s: frame of %d bytes, want at most %d", s.name, header.length, chunkBytes)
	}

	if cap(s.chunk) < header.length {
		s.chunk = make([]byte, header.length) // the first frame is the largest
	}
	payload := s.chunk[:header.length]
	if _, err := io.ReadFull(s.r, payload); err != nil {
		return fmt.Errorf("raftlog: fetch %s: %w", s.name, noEOF(err))
	}
	if got := crc32.Checksum(payload, castagnoli); got != header.crc {
		return fmt.Errorf("raftlog: fetch %s: crc %08x, want %08x", s.name, got, header.crc)
	}

	switch header.kind {
	case kindData:
		s.rest = payload
		return nil
	case kindFileEnd:
		if len(payload) > 0 {
			return fmt.Errorf("raftlog: fetch %s: the sender failed: %s", s.name, payload)
		}
		return io.EOF
	default:
		return fmt.Errorf("raftlog: fetch %s: frame of kind %d, want %d or %d", s.name, header.kind, kindData, kindFileEnd)
	}
}

func (s *fileStream) Close() error {
	if s.conn == nil {
		return nil
	}
	conn := s.conn
	callerWaits := s.stopCaller()
	logRuns := s.stopLog()
	if s.err == io.EOF && callerWaits && logRuns {
		s.conn = nil
		s.log.idleFiles.put(s.log.ctx, s.node, conn)
		return nil
	}
	if s.err == nil {
		s.err = net.ErrClosed
	}
	s.rest = nil
	return s.conn.Close()
}

// sendFiles serves one file connection.
func (l *Log) sendFiles(conn net.Conn) error {
	for began, used := time.Now(), false; time.Since(began) < fileAgeMax; used = true {
		var m *message
		err := conn.SetDeadline(time.Now().Add(l.o.Timings.Stall))
		if err == nil {
			requested := l.await(conn)
			m, err = (&frameReader{r: conn}).next()
			requested()
		}
		if err == nil {
			err = l.sendFile(conn, m)
		} else if used { // the reader needs no other file
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) sendFile(conn net.Conn, m *message) error {
	d := &decoder{b: m.meta}
	group := GroupID(d.u64())
	off := int64(d.u64())
	name := d.string()
	if err := d.finish(); err != nil || m.kind != kindFetch {
		return errors.Join(fmt.Errorf("raftlog: invalid file request of kind %d", m.kind), err)
	}
	select {
	case l.sending <- struct{}{}:
		defer func() { <-l.sending }()
	default:
		return l.rejectFile(conn, m.id, statusUnavailable, fmt.Errorf("node %s is already sending %d files; try again later",
			l.o.Node, filesMax))
	}
	if l.o.Files == nil {
		return l.rejectFile(conn, m.id, statusError, fmt.Errorf("node %s serves no files", l.o.Node))
	}
	f, err := l.o.Files(group, name, off)
	if err != nil {
		return l.rejectFile(conn, m.id, statusError, err)
	}
	defer f.Close()
	if _, err := conn.Write((&message{kind: kindReply, id: m.id, meta: encodeStatus(statusOK, "")}).startFrame()); err != nil {
		return err
	}
	return l.streamFile(conn, f)
}

func (l *Log) rejectFile(conn net.Conn, id uint64, s status, cause error) error {
	_, err := conn.Write((&message{kind: kindReply, id: id, meta: encodeError(s, cause)}).startFrame())
	return errors.Join(cause, err)
}

// fileFrame is the buffer for one data frame of a file. The buffers are pooled, because most files
// are small.
type fileFrame [frameHeaderBytes + chunkBytes]byte

var fileFrames = sync.Pool{New: func() any { return new(fileFrame) }}

func (l *Log) streamFile(conn net.Conn, f io.Reader) error {
	kept := fileFrames.Get().(*fileFrame)
	defer fileFrames.Put(kept)
	buf := kept[:]

	for {
		// A reader may return few bytes at a time. Frames are filled, so that the first is the
		// largest, and the receiver allocates one buffer.
		filled := 0
		var readErr error
		for filled < chunkBytes && readErr == nil {
			var n int
			n, readErr = f.Read(buf[frameHeaderBytes+filled:])
			filled += n
		}

		// The deadline starts after the read, so that a slow disk does not count as a stalled
		// receiver. Bytes that came with an error are still sent.
		if err := conn.SetWriteDeadline(time.Now().Add(l.o.Timings.Stall)); err != nil {
			return err
		}
		if filled > 0 {
			frame := buf[:frameHeaderBytes+filled]
			appendHeader(frame[:0], kindData, 0, 1, filled, crc32.Checksum(frame[frameHeaderBytes:], castagnoli))
			if _, err := conn.Write(frame); err != nil {
				return err
			}
		}
		if readErr == nil {
			continue
		}

		// The receiver takes the file for complete only after a last frame without a text.
		text := ""
		if readErr != io.EOF {
			text = readErr.Error()
		}
		end := append(appendHeader(nil, kindFileEnd, 0, 1, len(text), crc32.Checksum([]byte(text), castagnoli)), text...)
		_, err := conn.Write(end)
		return err
	}
}
