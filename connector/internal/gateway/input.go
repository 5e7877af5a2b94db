package gateway

// Reading from a client.

import (
	"context"
	"net"
	"time"
)

// An input reads this far ahead of its session. A client that has sent more is noticed to have left only later.
const (
	chunkBytes = 8 << 10
	chunksMax  = 16
)

// input reads from a client in the background, so that a closed connection cancels the running statement.
type input struct {
	conn      net.Conn
	chunks    chan []byte      // nil until the login is complete; closed by readAhead
	rest      []byte           // of the last chunk
	interrupt <-chan struct{}  // makes a Read that has to wait fail; the session sets it while it is idle
	idle      <-chan time.Time // does the same for a transaction that has been idle for too long
}

// Read implements io.Reader.
func (in *input) Read(p []byte) (int, error) {
	if in.chunks == nil {
		return in.conn.Read(p)
	}
	if len(in.rest) == 0 {
		select {
		case in.rest = <-in.chunks:
		case <-in.interrupt:
			return 0, errStopping
		case <-in.idle:
			return 0, errIdleInTransaction
		}
	}
	if len(in.rest) == 0 {
		return 0, errClientLeft
	}
	n := copy(p, in.rest)
	in.rest = in.rest[n:]
	return n, nil
}

// readAhead returns when the connection is closed, or ctx is done.
func (in *input) readAhead(ctx context.Context) {
	defer close(in.chunks)
	for {
		chunk := make([]byte, chunkBytes)
		n, err := in.conn.Read(chunk)
		if n > 0 {
			select {
			case in.chunks <- chunk[:n]:
			case <-ctx.Done():
				return
			}
		}
		if err != nil {
			return
		}
	}
}
