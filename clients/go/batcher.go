package nyala

// A writer's state: its lock, its timer, and how it opens and closes.

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// cleanupWait bounds the deletion of a temporary source, which the nodes otherwise do later.
const cleanupWait = 2 * time.Second

var errClosed = errors.New("nyala: the writer is closed")

// batcher is a Writer without the type of its rows.
//
// A batch's sequence number is the position of its first row. So the table knows how many rows the
// source has stored, and two writers with one source collide instead of overlapping. Numbering by
// the last row would let a longer batch repeat the rows of a shorter one.
type batcher struct {
	endpoint
	options   WriterOptions
	position  atomic.Int64
	closed    atomic.Bool
	timer     *time.Timer        // flushes by age
	cancel    context.CancelFunc // ends a flush by age
	failures  atomic.Int64       // of flushes by age, in a row
	reporting atomic.Int64       // goroutines that have released lock, and are reporting rows

	mu struct { // taken after lock, and never held across a request
		sync.Mutex
		report   func(json.RawMessage, error)
		rejected rejections
		batch    []byte // for Pending; set with the batch
	}

	lock    chan struct{} // guards the fields below; unlike a mutex, it can be awaited with a context
	source  source
	schema  *schema // by which the batch is encoded
	batch   lines
	part    int       // the most rows of one request; 0 until the batch is sent, after which it must not grow
	redo    int       // the rows of the interrupted batch, which the first one must equal; otherwise 0
	unknown time.Time // since when an attempt with this sequence number may have been applied
	reports []func()  // to call after lock is released
}

func (b *batcher) log() *slog.Logger { return slog.With("table", b.name) }

func (b *batcher) open(ctx context.Context) (err error) {
	if b.schema, err = b.fetchSchema(ctx); err != nil {
		return err
	}
	b.source = source{name: b.options.Source, nonce: rand.Text()}
	if b.source.name == "" {
		b.source = temporarySource()
	} else if err := b.resume(ctx); err != nil {
		return err
	}
	ctx, b.cancel = context.WithCancel(context.Background())
	b.timer = time.AfterFunc(time.Hour, func() { b.flushByAge(ctx) })
	b.timer.Stop()
	return nil
}

// resume finds the position. It waits for an unfinished batch, which a node may still complete.
func (b *batcher) resume(ctx context.Context) error {
	ctx, cancel := b.client.bounded(ctx)
	defer cancel()
	for attempt := 1; ; attempt++ {
		var out struct{ Writes []Written }
		err := b.client.do(ctx, &request{method: "GET", path: b.sourcePath(b.source.name), read: into(&out, "writes")})
		if err != nil || len(out.Writes) == 0 {
			return err
		}
		switch last := out.Writes[len(out.Writes)-1]; {
		case last.Timestamp != 0:
			b.position.Store(last.Sequence + max(last.Rows, 1))
			return nil
		case b.options.Replay:
			b.position.Store(last.Sequence)
			b.redo = int(last.Rows)
			return nil
		case attempt == b.client.attempts() || sleep(ctx, backoff(attempt)) != nil:
			err := fmt.Errorf("nyala: source %s, %d rows from position %d: %w", b.source.name, last.Rows, last.Sequence, ErrInterrupted)
			return errors.Join(err, ctx.Err())
		}
	}
}

func (b *batcher) flushByAge(ctx context.Context) {
	err := b.locked(ctx, b.flush)
	if err == nil || b.closed.Load() {
		b.failures.Store(0)
		return
	}
	b.log().Warn("nyala: a writer cannot store its batch, and will try again", "error", err)
	b.timer.Reset(max(b.options.FlushAge, backoff(int(b.failures.Add(1)))))
}

func (b *batcher) add(ctx context.Context, line []byte, s *schema) error {
	full := b.batch.count() >= cmp.Or(b.redo, b.options.FlushRows)
	if full || b.part > 0 || b.redo == 0 && (len(b.batch.text)+len(line) > b.options.FlushBytes || s.tag != b.schema.tag) {
		if err := b.flush(ctx); err != nil {
			return err
		}
	}
	if b.batch.count() == 0 {
		b.schema = s
		b.client.unflushed.Store(b, nil)
	}
	b.batch.add(line)
	b.changed()
	if b.batch.count() == max(b.redo, 1) {
		b.timer.Reset(b.options.FlushAge)
	}
	return nil
}

// changed must follow each change of the batch.
func (b *batcher) changed() {
	if b.batch.count() == 0 {
		b.batch, b.part, b.unknown = lines{}, 0, time.Time{}
		b.client.unflushed.Delete(b)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.batch = b.batch.text
}

// reject reports a line that is leaving the batch.
func (b *batcher) reject(line []byte, err error) {
	row := append(json.RawMessage{}, line[:len(line)-1]...)
	b.mu.Lock()
	defer b.mu.Unlock()
	if report := b.mu.report; report != nil {
		b.reports = append(b.reports, func() { report(row, err) })
		return
	}
	b.mu.rejected.add(Rejection{row, err})
	b.reports = append(b.reports, func() { b.log().Error("nyala: a writer has skipped a row", "error", err) })
}

func (b *batcher) takeRejected() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.rejected.take()
}

func (b *batcher) locked(ctx context.Context, f func(context.Context) error) error {
	if err := b.acquire(ctx); err != nil {
		return err
	}
	defer b.release()
	if b.closed.Load() {
		return errClosed
	}
	return f(ctx)
}

func (b *batcher) acquire(ctx context.Context) error {
	select {
	case b.lock <- struct{}{}:
		return nil
	default:
	}
	ctx, cancel := b.client.bounded(ctx)
	defer cancel()
	select {
	case b.lock <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("nyala: the writer is still sending a batch: %w; %w", ctx.Err(), ErrUnknownOutcome)
	}
}

func (b *batcher) release() {
	reports := b.reports
	if len(reports) > 0 {
		b.reports = nil
		b.reporting.Add(1)
		defer b.reporting.Add(-1)
	}
	<-b.lock
	for _, report := range reports {
		report()
	}
}

// close lets a flush by age finish, because cancelling it would leave an unknown outcome.
func (b *batcher) close(ctx context.Context) error {
	b.closed.Store(true)
	b.timer.Stop()
	defer b.client.unflushed.Delete(b)
	err := b.acquire(ctx)
	b.cancel()
	if err != nil {
		return err
	}
	if err = b.flush(ctx); err == nil {
		b.deleteTemporary(ctx)
	}
	b.release()
	return cmp.Or(err, b.awaitReports(ctx))
}

func (b *batcher) deleteTemporary(ctx context.Context) {
	if !b.source.temporary || !b.source.stored || b.source.uncertain {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, cleanupWait)
	defer cancel()
	b.source.stored = false
	if err := b.deleteSource(ctx, b.source.name); err != nil {
		b.log().Warn("nyala: a writer leaves its temporary source for the nodes to delete", "error", err)
	}
}

// awaitReports polls, because a sync.WaitGroup cannot be awaited with a context.
func (b *batcher) awaitReports(ctx context.Context) error {
	ctx, cancel := b.client.bounded(ctx)
	defer cancel()
	for b.reporting.Load() > 0 {
		if err := sleep(ctx, time.Millisecond); err != nil {
			return fmt.Errorf("nyala: the function of OnReject has not returned: %w", err)
		}
	}
	return nil
}
