package nyala

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestWriterKeepsAFailedBatch(t *testing.T) {
	table, s := start(t, reply(`{"writes":[{"sequence":5,"rows":2,"timestamp":1}]}`), drop, drop, fail(403, "forbidden"), ok)
	w, err := table.NewWriter(t.Context(), WriterOptions{Source: "s", FlushBytes: 20, FlushAge: time.Hour})
	must(t, err)
	must(t, w.Write(t.Context(), row{1}))
	if err := w.Flush(t.Context()); !errors.Is(err, ErrUnknownOutcome) {
		t.Errorf("got %v", err)
	}
	var rejected *Error
	err = w.Write(t.Context(), row{9})
	if !errors.As(err, &rejected) || rejected.Code != "forbidden" || string(w.Pending()) != "{\"id\":1}\n" {
		t.Errorf("got %v, %s", err, w.Pending())
	}
	must(t, errors.Join(w.Write(t.Context(), row{2}), w.Write(t.Context(), row{3}), w.Write(t.Context(), row{4}), w.Close(t.Context())))
	want := append(slices.Repeat([]string{`sequence=7&source=s {"id":1}`}, 4), `sequence=8&source=s {"id":2}{"id":3}`,
		`sequence=10&source=s {"id":4}`)
	if got := s.requests()[1:]; !slices.Equal(got, want) || w.Position() != 11 || w.Write(t.Context(), row{5}) == nil {
		t.Errorf("got %q at position %d", got, w.Position())
	}
}

func TestWriterFlushesByAgeThroughAnOutage(t *testing.T) {
	stored := make(chan struct{})
	table, _ := start(t, ok, drop, drop, func(w http.ResponseWriter, r *http.Request) { ok(w, r); close(stored) })
	w, err := table.NewWriter(t.Context(), WriterOptions{Source: "s", FlushAge: time.Millisecond})
	must(t, err)
	must(t, w.Write(t.Context(), row{1}))
	<-stored
	must(t, errors.Join(w.Flush(t.Context()), w.Close(t.Context())))
}

func TestWriterAfterAnInterruptedBatch(t *testing.T) {
	table, s := start(t, reply(`{"writes":[{"sequence":5,"rows":2}],"rows":2,"timestamp":1}`))
	if _, err := table.NewWriter(t.Context(), WriterOptions{Source: "s"}); !errors.Is(err, ErrInterrupted) {
		t.Errorf("without Replay: got %v", err)
	}
	w, err := table.NewWriter(t.Context(), WriterOptions{Source: "s", FlushRows: 1, FlushAge: time.Hour, Replay: true})
	must(t, err)
	must(t, w.Write(t.Context(), row{5}))
	if err := w.Flush(t.Context()); !errors.Is(err, ErrInterrupted) {
		t.Errorf("half of the batch: got %v", err)
	}
	must(t, errors.Join(w.Write(t.Context(), row{6}), w.Write(t.Context(), row{7}), w.Close(t.Context())))
	want := []string{`contiguous=true&sequence=5&source=s {"id":5}{"id":6}`, `contiguous=true&sequence=7&source=s {"id":7}`}
	if got := s.requests()[3:]; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func captureLog(t *testing.T) *strings.Builder {
	var text strings.Builder
	log.SetOutput(&text)
	t.Cleanup(func() { log.SetOutput(os.Stderr) })
	return &text
}

// openWriter returns a writer without a source, which holds one row.
func openWriter(t *testing.T, age time.Duration, steps ...http.HandlerFunc) (*Writer[row], *script) {
	table, s := start(t, steps...)
	w, err := table.NewWriter(t.Context(), WriterOptions{FlushAge: age})
	must(t, err)
	must(t, w.Write(t.Context(), row{1}))
	return w, s
}

func TestClosingTheClientFlushesOrLogs(t *testing.T) {
	logged := captureLog(t)
	w, _ := openWriter(t, time.Hour, ok, fail(403, "forbidden"))
	w.b.client.Close()
	if w.Position() != 1 || logged.Len() > 0 {
		t.Errorf("got position %d, and %s", w.Position(), logged)
	}
	must(t, w.Write(t.Context(), row{2}))
	w.b.client.Close()
	if w.Close(t.Context()) == nil || strings.Count(logged.String(), "forbidden") != 2 {
		t.Errorf("got %s, want a line from each Close", logged)
	}
}

func TestWriterDoesNotResendAfterAnHour(t *testing.T) {
	captureLog(t)
	w, s := openWriter(t, time.Hour, drop, drop, ok)
	first := w.Flush(t.Context())
	w.b.unknown = w.b.unknown.Add(-temporaryAgeMin)
	var rejected *RejectedError
	if err := w.Close(t.Context()); !errors.As(err, &rejected) || !errors.Is(err, ErrUnknownOutcome) || len(s.requests()) != 2 {
		t.Errorf("got %v, then %v, and %q", first, err, s.requests())
	}
}

func TestOnRejectMayUseTheWriter(t *testing.T) {
	w, _ := openWriter(t, time.Hour, fail(400, "bad_row"), ok)
	entered, leave := make(chan error), make(chan struct{})
	w.OnReject(func(json.RawMessage, error) {
		entered <- errors.Join(w.Write(t.Context(), row{2}), w.Flush(t.Context()))
		<-leave
	})
	w.b.timer.Reset(0)
	must(t, <-entered)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := w.Close(ctx); !errors.Is(err, context.DeadlineExceeded) || w.Position() != 1 {
		t.Errorf("while the function runs: got %v at position %d", err, w.Position())
	}
	close(leave)
	must(t, w.Close(t.Context()))
}

func TestCloseEndsAFlushThatHangs(t *testing.T) {
	arrived := make(chan struct{})
	w, _ := openWriter(t, time.Millisecond, func(w http.ResponseWriter, r *http.Request) { close(arrived); hang(w, r) }, ok)
	<-arrived
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := w.Close(ctx); !errors.Is(err, ErrUnknownOutcome) || len(w.Pending()) == 0 {
		t.Errorf("got %v, %s", err, w.Pending())
	}
	must(t, w.Close(t.Context()))
}

func TestRejectedRowsAreBounded(t *testing.T) {
	captureLog(t)
	w, _ := openWriter(t, time.Hour, fail(409, "sequence_cancelled"))
	for range rejectedRowsMax {
		must(t, w.Write(t.Context(), row{1}))
	}
	for _, want := range [][2]int{{rejectedRowsMax + 2, rejectedRowsMax}, {1, 1}} {
		must(t, w.Write(t.Context(), row{2}))
		e := new(RejectedError)
		if !errors.As(w.Flush(t.Context()), &e) || [2]int{e.Count, len(e.Rows)} != want ||
			bytes.Count(w.Pending(), []byte("\n")) != rejectedRowsMax {
			t.Errorf("got %v with %d rows, want %v", e, len(e.Rows), want)
		}
	}
}

func TestConcurrentWritesAreSentOnce(t *testing.T) {
	w, s := openWriter(t, time.Microsecond, ok)
	var writers sync.WaitGroup
	for id := 2; id <= 100; id++ {
		writers.Add(1)
		go func() {
			defer writers.Done()
			if err := errors.Join(w.Write(t.Context(), row{id}), w.Flush(t.Context())); err != nil {
				t.Error(err)
			} else if bytes.Contains(w.Pending(), fmt.Appendf(nil, ":%d}", id)) {
				t.Errorf("row %d is still pending", id)
			}
		}()
	}
	writers.Wait()
	must(t, w.Close(t.Context()))
	for id, sent := 1, strings.Join(s.requests(), ""); id <= 100; id++ {
		if n := strings.Count(sent, fmt.Sprintf(":%d}", id)); n != 1 {
			t.Errorf("row %d was sent %d times", id, n)
		}
	}
}
