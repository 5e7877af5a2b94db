package nyala

// The batching writer.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// The server's limits of one request.
const rowsMax, bytesMax = 250_000, 16 << 20

// WriterOptions configures a Writer. Only Source is required.
type WriterOptions struct {
	// Source names the writer. Keep it across restarts, because a table has a limit of sources, and
	// use it in one Writer at a time.
	Source     string
	Op         Op
	FlushRows  int           // 0 means 10,000
	FlushBytes int           // 0 means 1 MiB
	FlushAge   time.Duration // 0 means 1s
	// Replay promises that the caller resumes the same input at Position. The Writer can then
	// complete a batch that a crash has interrupted.
	Replay bool
}

// ErrInterrupted means that the source's last batch may be partly written. Set Replay to complete it,
// or accept that and call DeleteSource.
var ErrInterrupted = errors.New("its last batch was interrupted, and may be partly written")

// Writer stores rows in batches, in order and exactly once. It holds one batch, and Write waits while
// that is being sent. A batch that has failed stays, and each later call first sends it again.
//
// A batch's sequence number is the position of its first row. So the table knows how many rows the
// source has stored, and two writers with one source collide instead of overlapping. Numbering by
// the last row would let a longer batch repeat the rows of a shorter one.
type Writer[R any] struct {
	table    *Table[R]
	options  WriterOptions
	position atomic.Int64
	cancel   context.CancelFunc // ends a flush by age
	lock     chan struct{}      // guards the fields below; unlike a mutex, it can be awaited with a context

	timer  *time.Timer // flushes by age
	batch  []byte
	rows   int
	redo   int  // the rows of the interrupted batch, which the first one must equal; otherwise 0
	sealed bool // the batch was sent, so it must not change
	closed bool
}

// NewWriter returns a Writer that continues after the source's last batch. ctx covers only this call.
func (t *Table[R]) NewWriter(ctx context.Context, o WriterOptions) (*Writer[R], error) {
	o.FlushRows, o.FlushBytes, o.FlushAge = cmp.Or(o.FlushRows, 10_000), cmp.Or(o.FlushBytes, 1<<20), cmp.Or(o.FlushAge, time.Second)
	if o.Source == "" || o.FlushRows < 0 || o.FlushRows > rowsMax || o.FlushBytes < 0 || o.FlushBytes > bytesMax || o.FlushAge < 0 {
		return nil, fmt.Errorf("nyala: a writer needs a Source, 1 to %d FlushRows, 1 to %d FlushBytes, and a positive FlushAge",
			rowsMax, bytesMax)
	}
	w := &Writer[R]{table: t, options: o, lock: make(chan struct{}, 1)}
	if err := w.resume(ctx); err != nil {
		return nil, err
	}
	ctx, w.cancel = context.WithCancel(context.Background())
	w.timer = time.AfterFunc(time.Hour, func() {
		// The next call reports a failure, if it persists. Until then, only an outage is retried.
		_ = w.locked(ctx, func() error {
			err := w.flush(ctx)
			if e := new(Error); err != nil && w.sealed && !(errors.As(err, &e) && e.Status < 500) {
				w.timer.Reset(o.FlushAge)
			}
			return err
		})
	})
	w.timer.Stop()
	return w, nil
}

// resume finds the position. It waits for an unfinished batch, which a node may still complete.
func (w *Writer[R]) resume(ctx context.Context) error {
	client, source := w.table.client, w.options.Source
	for attempt := 1; ; attempt++ {
		var out struct{ Writes []Written }
		err := client.do(ctx, request{method: "GET", path: w.table.sourcePath(source), read: into(&out)})
		if err != nil || len(out.Writes) == 0 {
			return err
		}
		switch last := out.Writes[len(out.Writes)-1]; {
		case last.Timestamp != 0:
			w.position.Store(last.Sequence + max(last.Rows, 1))
			return nil
		case w.options.Replay:
			w.position.Store(last.Sequence)
			w.redo = int(last.Rows)
			return nil
		case attempt == client.config.Attempts:
			return fmt.Errorf("nyala: source %s, %d rows from position %d: %w", source, last.Rows, last.Sequence, ErrInterrupted)
		}
		if err := pause(ctx, attempt); err != nil {
			return err
		}
	}
}

// Position is the number of rows that the source has stored, including those of earlier Writers.
func (w *Writer[R]) Position() int64 { return w.position.Load() }

// Write adds a row to the batch, after it has sent a full one. After an error, the row was not added.
func (w *Writer[R]) Write(ctx context.Context, row R) error {
	line, err := encode(nil, row)
	if err != nil {
		return fmt.Errorf("nyala: row: %w", err)
	} else if len(line) > bytesMax {
		return fmt.Errorf("nyala: got a row of %d bytes, want at most %d", len(line), bytesMax)
	}
	return w.locked(ctx, func() error {
		full := w.rows >= cmp.Or(w.redo, w.options.FlushRows) || w.redo == 0 && len(w.batch)+len(line) > w.options.FlushBytes
		if full || w.sealed {
			if err := w.flush(ctx); err != nil {
				return err
			}
		}
		w.batch, w.rows = append(w.batch, line...), w.rows+1
		if w.rows == max(w.redo, 1) {
			w.timer.Reset(w.options.FlushAge)
		}
		return nil
	})
}

// Flush returns nil once all rows that Write has accepted are stored.
func (w *Writer[R]) Flush(ctx context.Context) error {
	return w.locked(ctx, func() error { return w.flush(ctx) })
}

// Close flushes the Writer and ends it. After an error, Pending has the remaining rows.
func (w *Writer[R]) Close(ctx context.Context) error {
	w.cancel()
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	w.closed = true
	w.timer.Stop()
	return w.flush(ctx)
}

// Pending returns the rows that are not known to be stored, as NDJSON.
func (w *Writer[R]) Pending() []byte {
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	return bytes.Clone(w.batch)
}

func (w *Writer[R]) locked(ctx context.Context, f func() error) error {
	select {
	case w.lock <- struct{}{}:
		defer func() { <-w.lock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if w.closed {
		return errors.New("nyala: the writer is closed")
	}
	return f()
}

func (w *Writer[R]) flush(ctx context.Context) error {
	if w.rows < w.redo {
		return fmt.Errorf("nyala: source %s, %d of %d rows replayed: %w", w.options.Source, w.rows, w.redo, ErrInterrupted)
	} else if w.rows == 0 {
		return nil
	}
	w.sealed = true
	if _, err := w.table.write(ctx, WriteOptions{Op: w.options.Op, Source: w.options.Source, Sequence: w.Position()}, w.batch); err != nil {
		return fmt.Errorf("%w; in the batch of %d rows from position %d", err, w.rows, w.Position())
	}
	w.position.Add(int64(w.rows))
	w.batch, w.rows, w.redo, w.sealed = nil, 0, 0, false // the transport may still read the old batch
	return nil
}
