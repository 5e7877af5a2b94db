package node

// Long reads: the catalog keeps the history that they need.

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/system"
	"nyala/internal/wait"
)

const (
	heldAfter  = 30 * time.Second // a read is long once its timestamp is this old; no table's history is shorter
	heldFor    = 10 * time.Minute // covers the pause between two tablets of an export
	heldAtMost = 24 * time.Hour   // the read then fails, because unbounded history would fill the disk
)

// longReads tracks the timestamps of the open reads on this node's replicas.
type longReads struct {
	system *system.Group
	log    *slog.Logger

	mu    sync.Mutex
	times map[int64]int // number of open reads, by timestamp in microseconds since 1970
}

// begin registers a read at a timestamp. The reader calls done when it has finished.
func (l *longReads) begin(at int64) (done func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.times[at]++
	return sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.times[at]--
		if l.times[at] == 0 {
			delete(l.times, at)
		}
	})
}

// oldest returns the earliest timestamp of a long read that is still held, or 0 if there is none.
func (l *longReads) oldest(now time.Time) (at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for t := range l.times {
		if age := now.Sub(time.UnixMicro(t)); age >= heldAfter && age < heldAtMost && (at == 0 || t < at) {
			at = t
		}
	}
	return at
}

// holdHistory registers this node's oldest read in the catalog, and renews the hold before it
// expires.
func (l *longReads) holdHistory(ctx context.Context) {
	for wait.Sleep(ctx, heldAfter/3); ctx.Err() == nil; wait.Sleep(ctx, heldAfter/3) {
		now, view := l.system.Now(), l.system.Catalog.Snapshot()
		at := catalog.Micros(l.oldest(now))
		until := catalog.Micros(now.Add(heldFor).UnixMicro())
		if at == 0 || view.HeldBy(l.system.Self.Node, at) > until-catalog.Micros((heldFor/2).Microseconds()) {
			continue
		}
		if _, err := l.system.Propose(ctx, catalog.HoldHistory{Node: l.system.Self.Node, At: at, Until: until}); err != nil {
			l.log.Warn("history not kept for a long read yet", "at", time.UnixMicro(int64(at)).UTC(), "error", err)
		}
	}
}
