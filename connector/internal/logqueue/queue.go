package logqueue

// Queue, a writer that never blocks.

import (
	"bytes"
	"io"
	"sync"
	"time"

	"nyala/internal/wait"
)

const (
	bytesMax   = 4 << 20         // several thousand tablets may each log an election at once
	closeLimit = 2 * time.Second // a stalled reader must not keep the process from exiting
)

// Queue passes lines to a writer in the background. When it is full, it drops the oldest, so that a
// fatal error is never the one that is lost.
type Queue struct {
	wake chan struct{} // capacity 1: there is a line, or the queue is closed
	done chan struct{} // closed when run returns
	mu   struct {
		sync.Mutex
		lines   [][]byte
		bytes   int
		closed  bool
		dropped int64
		last    time.Time // of the last drop
	}
}

// New starts a queue for w. Where lines are missing, it calls resumed, which may write to w.
func New(w io.Writer, resumed func(dropped int64)) *Queue {
	q := &Queue{wake: make(chan struct{}, 1), done: make(chan struct{})}
	go q.run(w, resumed)
	return q
}

// Write queues one line. It never fails.
func (q *Queue) Write(line []byte) (int, error) {
	defer wait.Signal(q.wake)
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.mu.lines) > 0 && q.mu.bytes+len(line) > bytesMax {
		q.popLocked()
		q.countDropLocked()
	}
	q.mu.lines = append(q.mu.lines, bytes.Clone(line))
	q.mu.bytes += len(line)
	return len(line), nil
}

// Dropped returns how many lines did not fit or could not be written, and when that last happened.
func (q *Queue) Dropped() (lines int64, last time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.dropped, q.mu.last
}

// Close waits until the queued lines are written, for at most closeLimit.
func (q *Queue) Close() {
	q.mu.Lock()
	q.mu.closed = true
	q.mu.Unlock()
	wait.Signal(q.wake)
	select {
	case <-q.done:
	case <-time.After(closeLimit):
	}
}

func (q *Queue) run(w io.Writer, resumed func(dropped int64)) {
	defer close(q.done)
	var reported int64
	for line, ok := q.next(); ok; line, ok = q.next() {
		if _, err := w.Write(line); err != nil {
			q.mu.Lock()
			q.countDropLocked()
			q.mu.Unlock()
		} else if dropped, _ := q.Dropped(); dropped > reported {
			resumed(dropped - reported)
			reported = dropped
		}
	}
}

// next waits for a line. It returns false when the queue is closed and empty.
func (q *Queue) next() (line []byte, ok bool) {
	for {
		q.mu.Lock()
		if ok = len(q.mu.lines) > 0; ok {
			line = q.popLocked()
		}
		closed := q.mu.closed
		q.mu.Unlock()
		if ok || closed {
			return line, ok
		}
		<-q.wake
	}
}

func (q *Queue) popLocked() []byte {
	line := q.mu.lines[0]
	q.mu.lines[0] = nil
	q.mu.lines = q.mu.lines[1:]
	q.mu.bytes -= len(line)
	return line
}

func (q *Queue) countDropLocked() {
	q.mu.dropped++
	q.mu.last = time.Now()
}
