package ingest

// Records that cannot be decided yet, and the status of a partition that waits for a range of its
// table.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/convert"
	"nyala/internal/codes"
	"nyala/store/batch"
)

// await waits until the record at an offset can be converted again, and shows the reason in the
// status. The worker holds no chunk meanwhile, so it does not delay a stop or a revocation. await
// fails if the context is done or the owner must restart: newer settings may not need what it is
// waiting for.
func (w *worker) await(why *convert.Rejection, offset int64) error {
	w.mu.Lock()
	w.mu.rangeWait, w.mu.rangeWaitSince = codes.Reason{Text: why.Message}, time.Now()
	w.mu.Unlock()
	defer w.setRangeWait(codes.Reason{})
	logged := why.Message == "" // in that case setRangeWait logs
	return retry(w.ctx, func() error {
		err := why.Await(w.ctx)
		if err == nil || w.ctx.Err() != nil {
			return err
		}
		w.setRangeWait(codes.Reason{Code: codes.Of(err), Text: err.Error()})
		if !logged {
			logged = true
			w.session.options.Logger.Warn("partition is waiting", "topic", w.topic, "partition", w.source.Partition, "offset", offset,
				"reason", err.Error())
		}
		if again := w.useSettingsAt(w.layout, offset); errors.Is(again, errRestartOwner) {
			return again
		}
		return err
	}, errRestartOwner)
}

// unaccount removes records from a chunk's accounting. A later chunk processes them.
func (w *worker) unaccount(c *chunk, records []*kgo.Record) {
	var bytes int64
	for _, r := range records {
		bytes += recordBytes(r)
	}
	c.bytes -= bytes
	w.session.options.Host.Release(bytes)
	w.counters.recentCounts.countRecords(-len(records))
}

// commandTimeout is how long an interactive command waits for a record to become decidable.
const commandTimeout = 20 * time.Second

// convertWaiting is Convert for `nyala verify` and dead letter replay. It fails if a record cannot
// be decided within commandTimeout.
func (d *converter) convertWaiting(ctx context.Context, r *kgo.Record, rows *batch.Builder) (batch.Op, *convert.Rejection, error) {
	for {
		op, why := d.Convert(r, rows)
		if why == nil || why.Await == nil {
			return op, why, nil
		}
		if err := awaitBriefly(ctx, why); err != nil {
			return 0, nil, fmt.Errorf("ingest: %s/%d: offset %d %w", r.Topic, r.Partition, r.Offset, err)
		}
	}
}

func awaitBriefly(ctx context.Context, why *convert.Rejection) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	var first error // the last error may only report the timeout
	if retry(ctx, func() error {
		err := why.Await(ctx)
		first = cmp.Or(first, err)
		return err
	}) != nil {
		return first
	}
	return nil
}

// waitReportingRouter is a worker's router. While the worker retries creating a range, it reports
// in the status what the partition is waiting for.
type waitReportingRouter struct {
	Router
	worker *worker
}

// EnsureRange implements Router.
func (r *waitReportingRouter) EnsureRange(ctx context.Context, table string, value int64) error {
	err := r.Router.EnsureRange(ctx, table, value)
	if err == nil || errors.Is(err, ErrRangeRefused) || ctx.Err() != nil {
		r.worker.setRangeWait(codes.Reason{})
		return err
	}
	r.worker.setRangeWait(codes.Reasonf("", "waits for a range of table %s: %v", table, err))
	// Under newer settings, the blocking record may become a dead letter.
	if now, failed := r.worker.session.options.Host.SettingsVersions(); failed == nil && now.Version != r.worker.versions.Version {
		r.worker.restartForSettings(now.Version)
	}
	return err
}

// EnsureRanges implements BulkRouter.
func (r *waitReportingRouter) EnsureRanges(ctx context.Context, table string, values []int64) {
	if bulk, ok := r.Router.(BulkRouter); ok {
		bulk.EnsureRanges(ctx, table, values)
	}
}

// setRangeWait records why the worker is waiting for a range. An empty reason clears it.
func (o *owner) setRangeWait(reason codes.Reason) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if reason.Text != "" && o.mu.rangeWait.Text == "" {
		o.mu.rangeWaitSince = time.Now()
		o.session.options.Logger.Warn("partition is waiting", "topic", o.topic, "partition", o.source.Partition, "offset", o.mu.position,
			"reason", reason.Text)
	}
	o.mu.rangeWait = reason
}

// rangeWaitLocked returns why the partition is waiting for a range, once it has waited for
// throttledAfter.
func (o *owner) rangeWaitLocked(now time.Time) codes.Reason {
	if o.mu.state != Running || now.Sub(o.mu.rangeWaitSince) < throttledAfter {
		return codes.Reason{}
	}
	return o.mu.rangeWait
}
