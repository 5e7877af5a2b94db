package read

// Reads of tablets that sleep.

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/store/batch"
)

// A tablet that sleeps takes no rows, and its group does not run. The catalog says what it has, so a
// read asks the catalog alone whether there is more, and any replica can answer it. Rows that come
// after a Wake are younger than all that the catalog's clock had said before.

// contentOf returns what a tablet has if it sleeps; nil: it is awake.
func contentOf(view *catalog.Snapshot, id catalog.TabletID) *catalog.Content {
	if t, ok := view.Tablet(id); ok {
		return t.Asleep
	}
	return nil
}

// replicaAt returns this node's replica of a tablet if it has all rows up to at. closed is the index
// of the Close behind which a sleeping tablet has none; 0: the tablet is awake.
func (r *Reader) replicaAt(ctx context.Context, id catalog.TabletID, at int64, closed uint64, until time.Time) (Replica, bool) {
	local, ok := r.Node.Replica(id)
	if !ok {
		tablet, err := r.Node.Asleep(id)
		if err != nil {
			r.Logger.Warn("the files of a sleeping tablet cannot be read, another replica is asked", "tablet", id, "error", err)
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

// wakePatience is how long a read waits for a tablet that was woken to find a leader.
const wakePatience = 10 * time.Second

// settledAgain tells whether a tablet of which no replica answered is worth another try. It may have been
// woken since the time at was settled: then nobody has told its log that time. Or it may have fallen
// asleep, and this node has not heard of it.
func (r *Reader) settledAgain(ctx context.Context, id catalog.TabletID, at int64, failed error) bool {
	if known, ok := errors.AsType[*web.Error](failed); !ok || known.Status != http.StatusServiceUnavailable {
		return false
	}
	if table, ok := tableOfTablet(r.Node.Catalog(), id); !ok || table.Schema.Range == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, wakePatience)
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
	_, err = r.advance(ctx, id, at)
	return err == nil
}

// countAsleep answers a scan that only counts the rows of a sleeping tablet, without its files.
func countAsleep(content *catalog.Content, scan *tabletScan) (query.Stream, bool) {
	if content == nil || scan.since != 0 || scan.at < int64(content.Last) || len(scan.plan.Fetch) > 0 || len(scan.plan.Where) > 0 || scan.plan.Rest != nil {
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
