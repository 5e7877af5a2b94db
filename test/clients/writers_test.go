//go:build external

package clients

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/test/clients/internal/driver"
)

// eventWriter writes numbered events through proxies that lose every third response.
type eventWriter struct {
	name, source string // with a source, it replays
	command      []string
	open         driver.Request
	process      atomic.Pointer[driver.Driver] // nil after a crash
	starts, next int                           // owned by its loop
	repeated     atomic.Int64
	unfinished   atomic.Bool // its source's last batch appears so
}

func (c *consumer) newWriter(t *testing.T, name, source string, command []string) *eventWriter {
	w := &eventWriter{name: name, source: source, command: command}
	var stored atomic.Int64
	w.open = c.open("writer", "events", c.proxies(t, tls.NoClientCert, func(r *http.Request, got *httptest.ResponseRecorder) bool {
		if w.unfinished.Load() {
			markUnfinished(got)
		}
		if got.Header().Get(api.RepeatedHeader) == "true" {
			w.repeated.Add(1)
		}
		lost := r.Method == http.MethodPost && got.Code == http.StatusOK && stored.Add(1)%3 == 0
		if lost || got.Code != http.StatusOK {
			c.consume(t)
		}
		return !lost
	})...)
	w.open.TimeoutMs, w.open.Attempts = 3000, 25
	return w
}

// write adds at least one batch. After a crash, it continues at the position with larger batches.
func (w *eventWriter) write(t *testing.T) error {
	d := w.process.Load()
	if d == nil {
		time.Sleep(time.Second) // a request that is still under way would collide with the next writer's first
		d = driver.Start(t, w.command)
		w.starts++
		got, err := callAll(d, w.open, driver.Request{Call: "writer", Source: w.source, Replay: w.source != "", FlushRows: 20 + 3*w.starts})
		if err != nil {
			return err
		}
		w.next = int(got.Position)
		w.process.Store(d)
	}
	rows := make([]any, 30)
	for i := range rows {
		rows[i] = map[string]any{"writer": w.name, "id": driver.Int(w.next)}
		w.next++
	}
	_, err := callAll(d, driver.Request{Call: "write", Rows: rows})
	if w.process.Load() == nil {
		return nil
	}
	return err
}

// checkWriters kills one node, freezes another, and kills the writers with a source twice.
func (s *site) checkWriters(t *testing.T, drivers map[string][]string) {
	c, l := s.newConsumer(), newLoops(t)
	defer l.stop()
	var writers []*eventWriter
	for language, command := range drivers {
		for name, source := range map[string]string{language + " with a source": language, language + " without": ""} {
			w := c.newWriter(t, name, source, command)
			writers = append(writers, w)
			l.start(name, func(int) error { return w.write(t) })
		}
	}
	const rounds = 8 // enough lost responses to use every node
	crash := func(unfinished bool) {
		l.await(rounds)
		for _, w := range writers {
			if w.source != "" && !t.Failed() {
				w.unfinished.Store(unfinished)
				w.process.Swap(nil).Kill()
			}
		}
	}
	l.await(rounds)
	s.Nodes[0].Kill()
	crash(false)
	s.start(t, s.Nodes[0])
	l.await(rounds)
	c.hanging.Store(2)
	s.Nodes[1].Signal(syscall.SIGSTOP)
	l.await(rounds)
	s.Nodes[1].Signal(syscall.SIGCONT)
	c.hanging.Store(0)
	crash(true)
	l.await(rounds)
	l.stop()
	if t.Failed() {
		return
	}
	for _, w := range writers {
		mustCall(t, w.process.Load(), driver.Request{Call: "close_writer"})
		c.checkOnce(t, w.name, w.next)
		t.Logf("%s: %d rows, %d repeated batches", w.name, w.next, w.repeated.Load())
		if w.repeated.Load() < 10 {
			t.Errorf("%s: the faults did not occur", w.name)
		}
	}
}
