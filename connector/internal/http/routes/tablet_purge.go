package routes

// Compaction of a sleeping tablet whose files may have a dropped column.

import (
	"context"
	"errors"
	"net/http"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/web"
	"nyala/internal/wait"
)

const (
	wakeTimeout = time.Minute // for a woken tablet to get a leader and the table's columns
	wakePoll    = 200 * time.Millisecond
)

// lastDrop returns the schema version in which a tablet's table last dropped a column, or 0.
func lastDrop(view *catalog.Snapshot, t *catalog.Tablet) uint32 {
	if table, ok := view.TableByID(t.Table); ok {
		return table.Schema.LastDrop()
	}
	return 0
}

func (s *Routes) wakeAndCompact(ctx context.Context, t *catalog.Tablet) (api.TabletWork, error) {
	waking, cancel := context.WithTimeout(ctx, wakeTimeout)
	defer cancel()
	if _, err := s.System.Propose(waking, catalog.Wake{Tablet: t.ID, Wakes: t.Wakes}); err != nil {
		return api.TabletWork{}, web.Errorf(http.StatusServiceUnavailable, "catalog_unavailable",
			"tablet %d cannot be woken: %v", t.ID, err)
	}
	awake := *t
	awake.Asleep = nil
	for {
		done, err := s.RunOnLeader(ctx, s.catalog.Snapshot(), &awake, Compact)
		e, known := errors.AsType[*web.Error](err)
		if !known || e.Code != codeNotLeader && e.Code != "tablet_unavailable" || !wait.Sleep(waking, wakePoll) {
			return done, err
		}
	}
}
