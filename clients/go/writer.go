package nyala

// The batching writer's calls.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// WriterOptions configures a Writer. All fields are optional.
type WriterOptions struct {
	// Source names the writer, so that its Position outlasts it. Keep it across restarts, because a
	// table has a limit of sources, and use it in one Writer at a time. "" means a temporary source.
	Source     string
	Op         Op
	FlushRows  int           // 0 means 10,000
	FlushBytes int           // 0 means 1 MiB
	FlushAge   time.Duration // 0 means 1s
	// Replay promises that the caller resumes the same input at Position. The Writer can then
	// complete a batch that a crash has interrupted. It needs a Source, and never skips a bad row.
	// A row that overflows is reported, and Position counts it.
	Replay bool
}

// ErrInterrupted means that the source's last batch may be partly written. Set Replay to complete it,
// or accept that and call DeleteSource.
var ErrInterrupted = errors.New("its last batch was interrupted, and may be partly written")

// Writer stores rows in batches, in order and exactly once. It holds one batch, and Write waits while
// that is being sent. A row that the node rejects is reported, and the others are stored. After any
// other failure the batch stays, and is sent again in the background and by each later call.
//
// Go runs nothing when a process exits, so the last batch is lost unless the Writer or its Client is
// closed.
type Writer[R any] struct{ b batcher }

// NewWriter returns a Writer that continues after the source's last batch. ctx covers only this call.
func (t *Table[R]) NewWriter(ctx context.Context, o WriterOptions) (*Writer[R], error) {
	o.FlushRows, o.FlushBytes, o.FlushAge = cmp.Or(o.FlushRows, 10_000), cmp.Or(o.FlushBytes, 1<<20), cmp.Or(o.FlushAge, time.Second)
	if o.FlushRows < 0 || o.FlushRows > rowsMax || o.FlushBytes < 0 || o.FlushBytes > bytesMax || o.FlushAge < 0 {
		return nil, fmt.Errorf("nyala: a writer needs 1 to %d FlushRows, 1 to %d FlushBytes, and a positive FlushAge", rowsMax, bytesMax)
	} else if o.Replay && o.Source == "" {
		return nil, errors.New("nyala: a writer with Replay needs a Source")
	}
	w := &Writer[R]{batcher{endpoint: t.endpoint, options: o, lock: make(chan struct{}, 1)}}
	if err := w.b.open(ctx); err != nil {
		return nil, err
	}
	return w, nil
}

// OnReject sets a function that receives each row that Write has accepted, but that the node rejects or
// whose outcome stays unknown. Without one, such rows are logged, and the next Flush or Close returns a
// RejectedError. It may be called concurrently, and may use any method of the Writer except Close.
func (w *Writer[R]) OnReject(report func(row json.RawMessage, err error)) {
	w.b.mu.Lock()
	defer w.b.mu.Unlock()
	w.b.mu.report = report
}

// Position is the number of rows that the source has stored, including those of earlier Writers.
func (w *Writer[R]) Position() int64 { return w.b.position.Load() }

// Write validates a row and adds a copy to the batch, after it has sent a full one. After an error, the
// row was not added, and the Writer remains usable.
func (w *Writer[R]) Write(ctx context.Context, row R) error {
	var line lines
	var encodedBy *schema
	err := w.b.withSchema(ctx, func(s *schema) error {
		encodedBy = s
		return line.addRow(row, 1, s)
	})
	if err != nil {
		return err
	}
	return w.b.locked(ctx, func(ctx context.Context) error { return w.b.add(ctx, line.text, encodedBy) })
}

// Flush returns nil once all rows that Write has accepted are stored, or are on their way to OnReject.
func (w *Writer[R]) Flush(ctx context.Context) error {
	if err := w.b.locked(ctx, w.b.flush); err != nil {
		return err
	}
	return w.b.takeRejected()
}

// Close flushes the Writer, waits for the calls of OnReject, and ends it. After an error, Pending has the
// remaining rows, and another Close sends them again.
func (w *Writer[R]) Close(ctx context.Context) error {
	err := w.b.close(ctx)
	if err != nil { // a deferred Close drops its error
		w.b.log().Error("nyala: a writer was closed before its rows were stored", "error", err)
	}
	rejected := w.b.takeRejected()
	if err != nil && rejected != nil {
		return errors.Join(err, rejected)
	}
	return cmp.Or(err, rejected)
}

// Pending returns the rows that are not known to be stored, as NDJSON: those of each RejectedError,
// within its limit, and then the batch. After ErrUnknownOutcome, merging them elsewhere may count
// twice. Another Close does not.
func (w *Writer[R]) Pending() (text []byte) {
	w.b.mu.Lock()
	defer w.b.mu.Unlock()
	for _, r := range w.b.mu.rejected.rows {
		text = append(append(text, r.Row...), '\n')
	}
	return append(text, w.b.mu.batch...)
}
