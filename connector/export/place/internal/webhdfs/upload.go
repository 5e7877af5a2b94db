package webhdfs

// Writing a file.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
)

// bufferBytes is the size up to which a file is kept in memory, so that its upload can be repeated.
const bufferBytes = 4 << 20

// Upload is a file that is being written, under a name that no other writer uses. The caller must call
// Close or Abort. Neither removes the file.
//
// The rest of a large file streams over the same connection as its beginning. The DataNode follows a
// failover by itself, but if that connection breaks, the upload fails. Appending parts could be
// repeated, but only after the NameNode has recovered the file's lease, which takes a minute.
type Upload struct {
	client *Client
	ctx    context.Context
	create request

	head []byte // the first bufferBytes
	size int64

	rest    *io.PipeWriter // nil until head is full
	watch   watchdog       // of the goroutine
	done    chan struct{}  // closed by the goroutine, once it has set outcome
	outcome error
}

// Create starts a file, with its directories. Only its owner may read a private file.
func (c *Client) Create(ctx context.Context, path string, private bool) *Upload {
	// An earlier attempt may have left the file. Without SYNC_BLOCK, a power cut could empty it.
	params := url.Values{"overwrite": {"true"}, "createflag": {"CREATE,OVERWRITE,SYNC_BLOCK"}}
	if private {
		params.Set("permission", "600")
	}
	return &Upload{client: c, ctx: ctx, create: request{http.MethodPut, opCreate, path, params}}
}

// Write implements io.Writer.
func (u *Upload) Write(b []byte) (int, error) {
	buffered := min(len(b), bufferBytes-len(u.head))
	u.head = append(u.head, b[:buffered]...)
	u.size += int64(len(b))
	if buffered == len(b) {
		return len(b), nil
	}

	if u.rest == nil {
		u.startStream()
	}
	for written := buffered; written < len(b); {
		end := u.watch.step()
		n, err := u.rest.Write(b[written:min(len(b), written+bufferBytes)])
		end()
		written += n
		if err != nil {
			<-u.done
			return written, u.outcome
		}
	}
	return len(b), nil
}

// startStream starts the goroutine that sends a large file.
func (u *Upload) startStream() {
	u.watch, u.done = newWatchdog(u.ctx), make(chan struct{})
	rest, writer := io.Pipe()
	u.rest = writer

	// The transport waits for its read of the pipe, even after the context has ended.
	context.AfterFunc(u.watch.ctx, func() { rest.Close() })
	go func() {
		defer close(u.done)
		defer u.watch.cancel(nil)
		u.outcome = u.client.atDataNode(u.watch.ctx, u.create, func(to *url.URL) error {
			body := &streamBody{head: bytes.NewReader(u.head), rest: rest}
			err := u.put(u.watch.ctx, to, body, -1)
			repeatable := body.abandon()
			switch cause, isTemporary := errors.AsType[temporary](err); {
			case isTemporary && !repeatable:
				return fmt.Errorf("%w: %w", ErrUnavailable, cause.error)
			case err == nil && !body.ended.Load():
				return fmt.Errorf("DataNode %s responded before the end of the file", to.Host)
			}
			return err
		})
	}()
}

func (u *Upload) put(ctx context.Context, to *url.URL, body io.Reader, size int64) error {
	response, err := u.client.transfer(ctx, http.MethodPut, to, body, size)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// Close completes the file, and describes it.
func (u *Upload) Close() (File, error) {
	if err := u.finish(); err != nil {
		return File{}, err
	}
	file, err := u.client.Stat(u.ctx, u.create.path)
	if err == nil && file.Size != u.size {
		err = fmt.Errorf("HDFS has stored %d of %d bytes", file.Size, u.size)
	}
	return file, err
}

func (u *Upload) finish() error {
	if u.rest != nil {
		defer u.watch.step()()
		_ = u.rest.Close() // it never fails
		<-u.done
		return u.outcome
	}
	return u.client.atDataNode(u.ctx, u.create, func(to *url.URL) error {
		w := newWatchdog(u.ctx)
		defer w.cancel(nil)
		defer w.step()()
		return u.put(w.ctx, to, bytes.NewReader(u.head), u.size)
	})
}

// Abort ends the upload, and reports whether it has sent anything before Close.
func (u *Upload) Abort() (sent bool) {
	if u.rest == nil {
		return false
	}
	u.watch.cancel(nil)
	<-u.done
	return true
}

// streamBody is the body of one attempt to send a large file. The attempt can be repeated unless it has
// begun to read the rest. The transport may still read after the attempt has failed.
type streamBody struct {
	head    *bytes.Reader
	rest    io.Reader
	claim   sync.Once // decides between Read and abandon
	hasRest bool      // set under claim
	ended   atomic.Bool
}

// Read implements io.Reader.
func (s *streamBody) Read(b []byte) (int, error) {
	if s.head.Len() > 0 {
		return s.head.Read(b)
	}
	s.claim.Do(func() { s.hasRest = true })
	if !s.hasRest {
		return 0, io.ErrClosedPipe
	}
	n, err := s.rest.Read(b)
	s.ended.Store(err == io.EOF)
	return n, err
}

// abandon reports whether the rest is still unread, and if so, keeps it for the next attempt.
func (s *streamBody) abandon() bool {
	s.claim.Do(func() {})
	return !s.hasRest
}
