package ingest

// The status of a partition that is waiting for a range partition of its table.

import (
	"context"
	"errors"
	"fmt"
	"time"
)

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
		r.worker.setRangeWait("")
		return err
	}
	r.worker.setRangeWait(fmt.Sprintf("waits for a range of table %s: %v", table, err))
	// Under newer settings, the blocking record may become a dead letter.
	if now, failed := r.worker.session.options.settingsVersions(); failed == nil && now.Version != r.worker.versions.Version {
		r.worker.rejected(fmt.Sprintf("got settings version %d, but the owner started with %d", now.Version, r.worker.versions.Version))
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
func (o *owner) setRangeWait(reason string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if reason != "" && o.mu.rangeWait == "" {
		o.mu.rangeWaitSince = time.Now()
		o.session.options.Logger.Warn("partition is waiting", "topic", o.topic, "partition", o.source.Partition, "offset", o.mu.position,
			"reason", reason)
	}
	o.mu.rangeWait = reason
}

// rangeWaitLocked returns why the partition is waiting for a range, once it has waited for
// throttledAfter.
func (o *owner) rangeWaitLocked(now time.Time) string {
	if o.mu.state != Running || now.Sub(o.mu.rangeWaitSince) < throttledAfter {
		return ""
	}
	return o.mu.rangeWait
}
