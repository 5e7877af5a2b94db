package routes

// Limits of the HTTP routes. Package conns limits connections, and package read limits row reads.

import (
	"net/http"

	"nyala/connector/internal/feature"
	"nyala/connector/web"
	"nyala/store/vfs"
)

const (
	// One user connection is allowed per connectionBytes of node.memory, a few times what an idle
	// connection uses.
	connectionBytes = 128 << 10
	answerBytes     = 256 << 10 // approximate memory of a snapshot, or of a piece of an object

	pollsMax     = 32 // concurrent requests per node and monitoring route; each holds its response
	historiesMax = 4  // the same for a route that merges the responses of all nodes for each request
)

// UserConnections returns the limit of concurrent connections at the http address. Users get a
// quarter of the file descriptors, tablets half, and the rest is for the log, the peers and Kafka.
func UserConnections(memoryBytes int64) int {
	return max(2, min(vfs.FileLimit()/4, int(memoryBytes/connectionBytes)))
}

// admitted makes a route reserve its memory from the budget.
func (s *Routes) admitted(next feature.Handler) feature.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		release, err := s.Reader.Admit(r.Context(), answerBytes)
		if err != nil {
			return err
		}
		defer release()
		return next(w, r)
	}
}

// polled limits a route whose response grows with the cluster. Each route has its own limit, so that
// stalled clients of one do not block the others.
func polled(next feature.Handler) feature.Handler {
	return feature.AtMost(pollsMax, "requests of this kind", next)
}

// sameOrigin rejects state-changing cross-origin requests from browsers.
func (s *Server) sameOrigin(next http.Handler) http.Handler {
	protection := http.NewCrossOriginProtection()
	protection.SetDenyHandler(withErrors(s.log, func(_ http.ResponseWriter, r *http.Request) error {
		return web.Errorf(http.StatusForbidden, "from_browser",
			"a page of another site may not send %s requests: use a program, without the headers Origin and Sec-Fetch-Site", r.Method)
	}))
	return protection.Handler(next)
}
