package read

// Reads of sleeping tablets.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/store"
	"nyala/store/batch"
)

// A sleeping tablet accepts no rows, and its group is stopped. The catalog records its content, so
// a read checks only the catalog for newer rows, and any replica can serve it. Rows written after a
// Wake are newer than every earlier value of the catalog's clock.

// contentOf returns a sleeping tablet's content, or nil if the tablet is awake.
func contentOf(view *catalog.Snapshot, id catalog.TabletID) *catalog.Content {
	if t, ok := view.Tablet(id); ok {
		return t.Asleep
	}
	return nil
}

// replicaAt returns this node's replica of a tablet if it has all rows up to at. closed is the
// index of a sleeping tablet's Close entry, after which it has no rows, or 0 if the tablet is
// awake.
func (r *Reader) replicaAt(ctx context.Context, id catalog.TabletID, at int64, closed uint64, until time.Time) (Replica, bool) {
	local, ok := r.Node.Replica(id)
	if !ok {
		tablet, err := r.openAsleep(ctx, id)
		if err != nil {
			r.Logger.Warn("cannot read the files of a sleeping tablet, trying another replica", "tablet", id, "error", err)
		}
		if err != nil || tablet == nil {
			return Replica{}, false
		}
		local = Replica{Tablet: tablet}
	}
	if closed != 0 {
		if have, _ := local.Tablet.Closed(); have == closed {
			return local, true
		}
	}
	return local, caughtUp(ctx, local, at, until)
}

// openTimeout is how long a read waits for the files of a sleeping replica. It exceeds diskTimeout,
// because opening them shows no progress.
const openTimeout = 10 * time.Second

// openAsleep is Node.Asleep, but stops waiting for a hung disk if the tablet has other replicas.
func (r *Reader) openAsleep(ctx context.Context, id catalog.TabletID) (*store.Tablet, error) {
	if t, ok := r.Node.Catalog().Tablet(id); !ok || t.Asleep == nil || len(t.Replicas) == 1 {
		return r.Node.Asleep(id)
	}
	var tablet *store.Tablet
	opened := make(chan error, 1)
	r.Go(func(context.Context) {
		var err error
		tablet, err = r.Node.Asleep(id)
		opened <- err
	})
	select {
	case err := <-opened:
		return tablet, err
	case <-time.After(openTimeout):
		return nil, fmt.Errorf("read: the disk does not respond within %s", openTimeout)
	case <-ctx.Done():
		return nil, nil
	}
}

// wakeTimeout is how long a read waits for a woken tablet to elect a leader.
const wakeTimeout = 10 * time.Second

// settledAgain reports whether to retry a tablet after no replica responded. The tablet may have
// been woken since at was settled, in which case its log has not been advanced to that time. Or it
// may have gone to sleep without this node knowing yet.
func (r *Reader) settledAgain(ctx context.Context, id catalog.TabletID, at int64, failed error) bool {
	if known, ok := errors.AsType[*web.Error](failed); !ok || known.Status != http.StatusServiceUnavailable {
		return false
	}
	if table, ok := tableOfTablet(r.Node.Catalog(), id); !ok || table.Schema.Range == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, wakeTimeout)
	defer cancel()
	view, err := r.Node.Barrier(ctx, at)
	if err != nil {
		return false
	}
	t, ok := view.Tablet(id)
	if !ok || t.Asleep != nil {
		return true
	}
	if t.Wakes == 0 {
		return false
	}
	_, err = r.advance(ctx, id, at, 0)
	return err == nil
}

// allLackKeys reports whether some tablets sleep, and are known to have none of a scan's keys. That is so
// in most ranges for the last events of a rare user.
func (r *Reader) allLackKeys(tablets []catalog.TabletID, scan *tabletScan) bool {
	for _, id := range tablets {
		content := contentOf(scan.view, id)
		if content == nil || r.AlreadyOpen == nil {
			return false
		}
		t := r.AlreadyOpen(id)
		if t == nil {
			return false
		}
		if closed, _ := t.Closed(); closed != content.Closed || !t.LacksKeys(scan.options(t)) {
			return false
		}
	}
	return true
}

// countAsleep serves a count of all rows of a sleeping tablet without opening its files. It also serves a
// scan for rows that were written after the tablet's last entry.
func countAsleep(view *catalog.Snapshot, id catalog.TabletID, scan *tabletScan) (query.Stream, bool) {
	t, ok := view.Tablet(id)
	if !ok || t.Asleep == nil {
		return nil, false
	}
	content, plan := t.Asleep, scan.plan
	if int64(content.Last) < store.LowestWriteTime(plan.Schema, plan.Where) {
		return &rowCount{}, true
	}

	isCount := len(plan.Fetch) == 0 && plan.Rest == nil && !scan.dead
	if !isCount || scan.since != 0 || scan.at < int64(content.Last) {
		return nil, false
	}
	if bounds, others := store.SplitBounds(plan.Schema, plan.Where); len(others) > 0 || cutsOfTablet(t, plan.Schema, bounds) != 0 {
		return nil, false
	}
	return &rowCount{content.Rows}, true
}

// rowCount is a stream of rows without columns.
type rowCount struct{ left int64 }

// Next implements query.Stream.
func (c *rowCount) Next() (*batch.Batch, error) {
	if c.left == 0 {
		return nil, io.EOF
	}
	b := &batch.Batch{Rows: int(c.left)}
	c.left = 0
	return b, nil
}

// Close implements query.Stream.
func (c *rowCount) Close() error { return nil }
