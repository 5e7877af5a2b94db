package read

// The response of a scan, as a stream of api.ScanMessage.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/offsets/assert"
	"nyala/store/batch"
)

const (
	heartbeatInterval = 250 * time.Millisecond
	messageBytes      = 64 * kib // a message ends with the row that exceeds this
)

// messages buffers the lines of a response. Once the scan is admitted, a timer sends the buffer or
// a heartbeat, so that a client can tell a long scan from a frozen node. Until then it stays silent,
// so that the client leaves a node that is overloaded or has no quorum.
type messages struct {
	w     http.ResponseWriter
	timer *time.Timer // set by the request's goroutine

	turn   chan struct{} // holds an element while the request or the timer uses w and the fields below
	buffer []byte
	began  bool  // the status has been sent
	err    error // of a write, or errResponseEnded
}

var errResponseEnded = errors.New("read: the response has ended")

// messageBuffers has the buffers of ended responses. New ones would be a third of a short scan's garbage.
var messageBuffers = sync.Pool{New: func() any { return new([]byte) }}

func takeBuffer() []byte { return (*messageBuffers.Get().(*[]byte))[:0] }

// releaseBuffer sets a buffer to nil, and keeps it for reuse unless a large row has grown it.
func releaseBuffer(b *[]byte) {
	if cap(*b) <= 4*messageBytes {
		messageBuffers.Put(new(*b))
	}
	*b = nil
}

func newMessages(w http.ResponseWriter, contentType string) *messages {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("X-Accel-Buffering", "no") // nginx would hold the heartbeats back
	return &messages{w: w, turn: make(chan struct{}, 1), buffer: takeBuffer()}
}

func (m *messages) lock()   { m.turn <- struct{}{} }
func (m *messages) unlock() { <-m.turn }

// startHeartbeats is idempotent.
func (m *messages) startHeartbeats() {
	m.lock()
	defer m.unlock()
	if m.timer == nil {
		m.timer = time.AfterFunc(heartbeatInterval, m.heartbeat)
	}
}

func (m *messages) heartbeat() {
	m.lock()
	defer m.unlock()
	if len(m.buffer) == 0 {
		m.buffer = append(m.buffer, "{}\n"...)
	}
	if m.writeLocked() == nil {
		_ = http.NewResponseController(m.w).Flush() // the next write has the same error
		m.timer.Reset(heartbeatInterval)
	}
}

func (m *messages) writeLocked() error {
	if m.err == nil {
		m.began = true
		_, m.err = m.w.Write(m.buffer)
	}
	m.buffer = m.buffer[:0]
	return m.err
}

// add appends the parts of one message.
func (m *messages) add(parts ...[]byte) error {
	m.lock()
	defer m.unlock()
	for _, part := range parts {
		m.buffer = append(m.buffer, part...)
	}
	if len(m.buffer) < messageBytes {
		return m.err
	}
	return m.writeLocked()
}

// Write sends a part of an Arrow stream.
func (m *messages) Write(b []byte) (int, error) {
	for part := range slices.Chunk(b, messageBytes) {
		if err := m.add(lineOf(api.ScanMessage{Bytes: len(part)}), part); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

// finish sends the last message. If nothing has been sent yet, it returns a failure instead, which
// then sets the HTTP status.
func (m *messages) finish(end api.ScanEnd, failure error) error {
	m.lock()
	defer m.unlock()
	last := api.ScanMessage{End: &end}
	if failure != nil {
		if !m.began {
			m.err = errResponseEnded
			return failure
		}
		status, body := web.Describe(failure)
		last = api.ScanMessage{Error: &body, Status: status}
		if status >= http.StatusInternalServerError && m.err == nil && !errors.Is(failure, context.Canceled) {
			web.NoteFailure(m.w)
		}
	}
	m.buffer = append(m.buffer, lineOf(last)...)
	if !m.began {
		m.w.Header().Set("Content-Length", strconv.Itoa(len(m.buffer)))
	}
	_ = m.writeLocked() // fails only if the client has left
	m.err = errResponseEnded
	return nil
}

// stop ensures that the timer no longer uses the response, also after a panic.
func (m *messages) stop() {
	m.lock()
	defer m.unlock()
	m.err = errResponseEnded
	releaseBuffer(&m.buffer)
	if m.timer != nil {
		m.timer.Stop()
	}
}

func lineOf(message api.ScanMessage) []byte {
	text, _ := json.Marshal(message) // without Rows, it cannot fail
	return append(text, '\n')
}

// rowMessages is a query.RowWriter that sends rows as JSON objects.
type rowMessages struct {
	to       *messages
	objects  query.Objects
	position *position // nil unless the scan is resumable
}

// Write implements query.RowWriter.
func (w *rowMessages) Write(b *batch.Batch) error {
	text := takeBuffer()
	defer releaseBuffer(&text)
	for row := 0; row < b.Rows; {
		first, end := row, b.Rows
		if assert.Invariants && row == 0 { // so that small tablets are resumed in their middle too
			end = (b.Rows + 1) / 2
		}
		text = append(text[:0], `{"rows":[`...)
		for ; row < end && len(text) < messageBytes; row++ {
			if row > first {
				text = append(text, ',')
			}
			text = w.objects.Append(text, b, row)
		}
		text = append(text, ']')
		if w.position != nil {
			w.position.advance(b, first, row)
			text = fmt.Appendf(text, `,"resume":"%s"`, w.position.token())
		}
		if err := w.to.add(text, []byte("}\n")); err != nil {
			return err
		}
	}
	return nil
}

// Close implements query.RowWriter.
func (w *rowMessages) Close() error { return nil }
