package command

// Read-ahead that keeps a response from stalling while the command is busy.

import (
	"bytes"
	"io"
	"sync"
	"time"
)

const (
	readAheadEvery = 5 * time.Second
	readAheadBytes = 1 << 20   // enough to open TCP's receive window
	readAheadMax   = 256 << 20 // lasts for about 20 minutes
)

// readAhead periodically buffers part of a response in memory. A node closes a connection that is
// stalled for 30 s, and a command may pause for longer, for example while it uploads an export file
// or while a pager shows its output.
type readAhead struct {
	body  io.ReadCloser
	timer *time.Timer
	turn  chan struct{} // a lock, held while body is read; guards ahead and err
	ahead bytes.Buffer
	err   error // returned once ahead is empty

	mu struct {
		sync.Mutex
		closed bool
	}
}

func newReadAhead(body io.ReadCloser) *readAhead {
	r := &readAhead{body: body, turn: make(chan struct{}, 1)}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.timer = time.AfterFunc(readAheadEvery, r.fill)
	return r
}

// fill runs in the timer's goroutine. Close interrupts its read.
func (r *readAhead) fill() {
	select {
	case r.turn <- struct{}{}:
		if r.err == nil && r.ahead.Len() < readAheadMax {
			_, r.err = io.CopyN(&r.ahead, r.body, readAheadBytes)
		}
		<-r.turn
	default: // the reader is waiting for the node
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.mu.closed {
		r.timer.Reset(readAheadEvery)
	}
}

// Read implements io.Reader.
func (r *readAhead) Read(b []byte) (n int, _ error) {
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	if r.ahead.Len() > 0 {
		return r.ahead.Read(b)
	}
	if r.err == nil {
		n, r.err = r.body.Read(b)
	}
	return n, r.err
}

// Close implements io.Closer.
func (r *readAhead) Close() error {
	r.mu.Lock()
	r.mu.closed = true
	r.timer.Stop()
	r.mu.Unlock()
	return r.body.Close()
}
