package write

// Detects stalled writes. A write may take long, as long as it makes progress.

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"nyala/connector/web"
	"nyala/ingest"
)

// stallLimit is how long a write waits for its next step. A new range may have to wait more than a
// minute for others to go to sleep.
const stallLimit = 2 * time.Minute

var errStalled = errors.New("out of memory or disk, or no quorum; nyala status shows which")

// progress cancels a context when no range has been created and no entry applied for stallLimit.
type progress struct {
	ingest.Router
	timer  *time.Timer
	cancel context.CancelCauseFunc
	detach func() bool
	fault  atomic.Pointer[error] // the last error that was not caused by cancellation
}

// watchProgress returns the context of a write. It ends with the node's, and with the request's unless
// the client merely left: an abandoned write would block its source.
func watchProgress(node, request context.Context) (context.Context, *progress) {
	ctx, cancel := context.WithCancelCause(node)
	p := &progress{cancel: cancel, timer: time.AfterFunc(stallLimit, func() { cancel(errStalled) })}
	p.detach = context.AfterFunc(request, func() {
		if cause := context.Cause(request); cause != context.Canceled {
			cancel(cause)
		}
	})
	p.fault.Store(&errStalled)
	return ctx, p
}

func (p *progress) stop() {
	p.detach()
	p.timer.Stop()
	p.cancel(nil)
}

// watch returns a writer whose steps count as progress.
func (p *progress) watch(w ingest.TableWriter) ingest.TableWriter {
	write := w.Write
	p.Router, w.Router = w.Router, p
	w.Write = func(ctx context.Context, tablet uint64, entry []byte) (ingest.Answer, error) {
		a, err := write(ctx, tablet, entry)
		return a, p.note(ctx, err)
	}
	return w
}

// EnsureRange implements ingest.Router.
func (p *progress) EnsureRange(ctx context.Context, table string, value int64) error {
	if _, err := p.Layout(table); err != nil { // the table was dropped, and its name may have been reused
		return ingest.ErrRangeRefused
	}
	return p.note(ctx, p.Router.EnsureRange(ctx, table, value))
}

// EnsureRanges implements ingest.BulkRouter.
func (p *progress) EnsureRanges(ctx context.Context, table string, values []int64) {
	bulk, ok := p.Router.(ingest.BulkRouter)
	if _, err := p.Layout(table); ok && err == nil {
		bulk.EnsureRanges(ctx, table, values)
	}
}

func (p *progress) note(ctx context.Context, err error) error {
	if err == nil {
		p.timer.Reset(stallLimit)
	} else if ctx.Err() == nil {
		p.fault.Store(&err)
	}
	return err
}

// explain converts a write's error for its client.
func (p *progress) explain(ctx context.Context, q *request, err error) error {
	if _, known := errors.AsType[*web.Error](err); known {
		return err
	}
	switch stalled := context.Cause(ctx) == errStalled; {
	case errors.Is(err, ingest.ErrMayBePut):
		return web.Errorf(http.StatusServiceUnavailable, "write_unfinished", "%v", err)
	case errors.Is(err, ingest.ErrFenced):
		return web.Errorf(http.StatusConflict, "table_rebuilding", "nothing was written: %v: try again afterwards", err)
	case q.source == "" && stalled:
		err = *p.fault.Load()
		fallthrough
	case q.source == "":
		return web.Errorf(http.StatusServiceUnavailable, "not_written", "nothing was written, so send the request again: %v", err)
	case !stalled:
		return err
	}
	return web.Errorf(http.StatusServiceUnavailable, "write_unfinished",
		"the write stalled for %s, and some rows may be in the table: send the same request again. The cause: %v",
		stallLimit, *p.fault.Load())
}
