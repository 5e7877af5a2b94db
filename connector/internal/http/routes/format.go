package routes

// Holds back changes until the catalog has a format that this release writes.

import (
	"context"
	"net/http"
	"strings"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/web"
)

// raiseLimit is how long a request waits for the format. A new cluster raises it within moments.
const raiseLimit = 20 * time.Second

// changes reports whether a route lets a user change data or the cluster. It excludes a recovery,
// which must work on an old directory: without a quorum, its format cannot be raised.
func (e entry) changes() bool {
	return (e.need == access.Admin || e.need == access.Write) && !strings.HasPrefix(e.pattern, "GET ") && e.pattern != recoverRoute
}

// afterRaise makes a route wait until the catalog has catalog.RollingFormat, so that no handler has
// to check the formats up to that one.
func (s *Routes) afterRaise(next route) route {
	return func(w http.ResponseWriter, r *http.Request) error {
		ctx, cancel := context.WithTimeout(r.Context(), raiseLimit)
		defer cancel()
		if s.catalog.AwaitFormat(ctx, catalog.RollingFormat) != nil {
			return web.Errorf(http.StatusServiceUnavailable, "not_ready", "the node is not ready: %s", s.Local.NotReady())
		}
		return next(w, r)
	}
}
