package ingest

// Chunks whose rows are scattered over many ranges or tablets.

import (
	"context"
	"maps"
	"slices"
	"time"

	"nyala/store/batch"
)

// BulkRouter is a Router that can create many ranges concurrently.
type BulkRouter interface {
	// EnsureRanges creates as many of the values' ranges as it can without waiting. It reports no
	// error, because EnsureRange is called afterwards for each range that is still missing.
	EnsureRanges(ctx context.Context, table string, values []int64)
}

// scatteredRanges is the number of ranges from which a chunk counts as scattered. A backlog in time
// order needs one range after another.
const scatteredRanges = 16

// bulkRetryAfter is the minimum time between two requests for all ranges of a chunk.
const bulkRetryAfter = time.Second

// scatteredRouter routes one scattered chunk. Whenever a range is missing, it requests all of them:
// an earlier request may have timed out, or reached the limit on awake tablets.
type scatteredRouter struct {
	Router
	bulk    BulkRouter
	values  []int64 // one of each range that was missing
	queried time.Time
}

// EnsureRange implements Router.
func (r *scatteredRouter) EnsureRange(ctx context.Context, table string, value int64) error {
	if time.Since(r.queried) >= bulkRetryAfter {
		r.queried = time.Now()
		r.bulk.EnsureRanges(ctx, table, r.values)
	}
	return r.Router.EnsureRange(ctx, table, value)
}

// routerFor returns the router for a chunk that lacks a range. column is its range column.
func routerFor(r Router, l *Layout, column *batch.Column) Router {
	bulk, ok := r.(BulkRouter)
	if !ok {
		return r
	}
	ranges := map[int64]int64{} // a value of each range, by its lower bound
	for i := range column.Rows {
		if v := column.Int(i); v >= l.Floor {
			ranges[l.Schema.Range.RangeOf(v)] = v
		}
	}
	if len(ranges) < scatteredRanges {
		return r
	}
	maps.DeleteFunc(ranges, func(_, v int64) bool { return l.find(v) >= 0 })
	return &scatteredRouter{Router: r, bulk: bulk, values: slices.Sorted(maps.Values(ranges))}
}

// A scattered chunk makes thousands of queues due at once. Their entries would fill the limiter and
// the logs, and other tables would wait for seconds. So only a few are in flight, and the other queues
// collect more rows meanwhile. A slow or failing tablet gives up its slot.
const (
	scatteredInFlight = 64
	slotMax           = 250 * time.Millisecond
)

// takeSlot waits for a slot if the next entry has scattered rows.
func (q *tabletQueue) takeSlot() {
	q.mu.Lock()
	scattered := q.mu.pieces[0].scattered
	q.mu.Unlock()
	slots := q.sender.slots
	if scattered {
		slots <- struct{}{} // after Close, the holders fail at once
		q.slot = time.AfterFunc(slotMax, func() { <-slots })
	}
}

// freeSlot returns the slot, if the queue still has one.
func (q *tabletQueue) freeSlot() {
	if q.slot != nil && q.slot.Stop() {
		<-q.sender.slots
	}
	q.slot = nil
}
