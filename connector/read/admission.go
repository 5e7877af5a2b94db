package read

// Admission control: user reads reserve memory from the budget, wait for it, or are rejected.

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"nyala/connector/catalog"
	"nyala/connector/web"
	"nyala/store"
)

// AdmitTimeout is how long a read waits for memory. It exceeds the 30 s after which a stalled
// client loses its connection, and with it its memory.
const AdmitTimeout = 45 * time.Second

// queueMax is the default of Options.QueueMax.
const queueMax = 1024

// admission bounds the memory of users' reads.
//
// A read reserves all its memory before it starts, so it never waits while holding any. Each lane
// is FIFO and has its own share of the budget: lookups and engines do not queue for long scans, and
// no reader blocks ingestion or flushes.
//
// The node's own reads, such as scheduled exports, and reads on behalf of other nodes are counted in
// the budget but never wait. Users cannot starve them, and two nodes cannot wait for each other.
type admission struct {
	scans   lane // rows without a small limit
	lookups lane // counts, rows by key and rows with a small limit
	objects lane // requests of Iceberg engines, snapshots, and the parsing of long conditions

	budget   *store.Budget
	queueMax int64
	queued   atomic.Int64 // in all lanes
}

type lane struct {
	name    string
	bytes   int64
	free    *semaphore.Weighted
	waiting atomic.Int64
	// cold is the half of the lane that reads of cold ranges may use. They wait for it before they wait for
	// the lane, so other reads never queue behind slow cold storage.
	cold *lane
}

func newAdmission(b *store.Budget, queueMax int) *admission {
	a := &admission{budget: b, queueMax: int64(queueMax)}
	a.scans.init("scans", b.Limit()*3/8)
	a.lookups.init("small reads", b.Limit()/8)
	a.objects.init("requests of engines", b.Limit()/8)
	return a
}

func (l *lane) init(name string, bytes int64) {
	l.name, l.bytes, l.free = name, bytes, semaphore.NewWeighted(bytes)
	l.cold = &lane{name: name + " of cold ranges", bytes: bytes / 2, free: semaphore.NewWeighted(bytes / 2)}
}

// isHalfFree reports whether a reservation would leave half of the lane to others.
func (l *lane) isHalfFree(reservation int64) bool {
	bytes := l.bytes/2 + reservation
	if !l.free.TryAcquire(bytes) {
		return false
	}
	l.free.Release(bytes)
	return true
}

// admit reserves memory in a lane. A read that needs more than the lane's size runs alone in it.
func (a *admission) admit(ctx context.Context, l *lane, bytes int64, timeout time.Duration) (release func(), err error) {
	share := min(bytes, l.bytes)
	if !l.free.TryAcquire(share) {
		if err := a.wait(ctx, l, share, timeout); err != nil {
			return nil, err
		}
	}
	a.budget.Lend(bytes)
	return func() {
		a.budget.Lend(-bytes)
		l.free.Release(share)
	}, nil
}

// tryBorrow reserves further memory for a running read, which must not wait for it. It fails unless a
// quarter of the lane of scans stays free, and no read is queued there.
func (a *admission) tryBorrow(bytes int64) bool {
	margin := a.scans.bytes / 4
	if !a.scans.free.TryAcquire(bytes + margin) {
		return false
	}
	a.scans.free.Release(margin)
	a.budget.Lend(bytes)
	return true
}

// giveBack returns the memory of tryBorrow.
func (a *admission) giveBack(bytes int64) {
	a.budget.Lend(-bytes)
	a.scans.free.Release(bytes)
}

// admitCold is admit for a read of cold ranges. One that needs more than their half runs alone in it.
func (a *admission) admitCold(ctx context.Context, l *lane, bytes int64, timeout time.Duration) (release func(), err error) {
	share := min(bytes, l.cold.bytes)
	if !l.cold.free.TryAcquire(share) {
		if err := a.wait(ctx, l.cold, share, timeout); err != nil {
			return nil, err
		}
	}
	releaseLane, err := a.admit(ctx, l, share, timeout)
	if err != nil {
		l.cold.free.Release(share)
		return nil, err
	}
	a.budget.Lend(bytes - share)
	return func() {
		a.budget.Lend(share - bytes)
		releaseLane()
		l.cold.free.Release(share)
	}, nil
}

func (a *admission) wait(ctx context.Context, l *lane, bytes int64, timeout time.Duration) error {
	defer a.queued.Add(-1)
	if a.queued.Add(1) <= a.queueMax {
		l.waiting.Add(1)
		defer l.waiting.Add(-1)
		bounded, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		if err := l.free.Acquire(bounded, bytes); err == nil || ctx.Err() != nil {
			return err
		}
	}
	return web.Errorf(http.StatusServiceUnavailable, "busy",
		"the node is busy: other %s hold all of their %d MiB of memory. Retry later or on another node, or raise node.memory",
		l.name, l.bytes/mib)
}

// reason returns why reads are queued, or "" if none is.
func (a *admission) reason() string {
	var parts []string
	for _, l := range []*lane{&a.scans, &a.lookups, &a.objects, a.scans.cold, a.lookups.cold, a.objects.cold} {
		if n := l.waiting.Load(); n > 0 {
			parts = append(parts, fmt.Sprintf("%s wait for memory: %d are queued, and the running ones may use %d MiB",
				l.name, n, l.bytes/mib))
		}
	}
	return strings.Join(parts, "; ")
}

// Admit reserves memory for a user request that streams no rows. It waits while similar requests
// exhaust their share of the budget, and eventually fails with status 503. The caller calls release
// once.
func (r *Reader) Admit(ctx context.Context, bytes int64) (release func(), err error) {
	return r.admission.admit(ctx, &r.admission.objects, bytes, AdmitTimeout)
}

// AdmitFile is Admit for a request that reads a file of a tablet, or of none for 0.
func (r *Reader) AdmitFile(ctx context.Context, id catalog.TabletID, bytes int64) (release func(), err error) {
	if r.mayBeCold(id) {
		return r.admission.admitCold(ctx, &r.admission.objects, bytes, AdmitTimeout)
	}
	return r.Admit(ctx, bytes)
}

func (r *Reader) mayBeCold(id catalog.TabletID) bool {
	t, ok := r.Node.Catalog().Tablet(id)
	return ok && t.Offloaded != nil
}
