package routes

// Limits of the HTTP routes. Package conns has those of connections, and package read those of rows.

import (
	"net/http"
	"time"

	"nyala/connector/read"
	"nyala/connector/web"
	"nyala/store/vfs"
)

const (
	// connectionBytes of node.memory allow one connection of a user. That is a few times what an idle
	// one takes.
	connectionBytes = 128 << 10
	answerBytes     = 256 << 10 // about the memory of a snapshot, or of a piece of an object
	ReplaysMax      = 2         // at once on a node: each holds two reads in key order
)

// route answers a request, or returns the error to answer with.
type route = func(http.ResponseWriter, *http.Request) error

// UserConnections is how many connections the http address serves at once. Users get a quarter of the
// file descriptors, tablets half, and the rest is for the log, the peers and Kafka.
func UserConnections(memoryBytes int64) int {
	return max(2, min(vfs.FileLimit()/4, int(memoryBytes/connectionBytes)))
}

// admitted makes a route take its memory from the budget.
func (s *Routes) admitted(next route) route {
	return func(w http.ResponseWriter, r *http.Request) error {
		release, err := s.Reader.Admit(r.Context(), answerBytes)
		if err != nil {
			return err
		}
		defer release()
		return next(w, r)
	}
}

// atMost lets n requests of a route run at once. Others wait as long as a read does.
func atMost(n int, what string, next route) route {
	running := make(chan struct{}, n)
	return func(w http.ResponseWriter, r *http.Request) error {
		select {
		case running <- struct{}{}:
			defer func() { <-running }()
			return next(w, r)
		case <-time.After(read.AdmitTimeout):
			return web.Errorf(http.StatusServiceUnavailable, "busy", "the node is busy with %d other %s: retry later or on another node", n, what)
		case <-r.Context().Done():
			return r.Context().Err()
		}
	}
}

// sameOrigin rejects requests that change something and that a browser sends for another site's page.
func (s *Server) sameOrigin(next http.Handler) http.Handler {
	protection := http.NewCrossOriginProtection()
	protection.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		web.WriteError(w, r, s.log, web.Errorf(http.StatusForbidden, "from_browser",
			"a page of another site may not send %s requests: use a program, without the headers Origin and Sec-Fetch-Site", r.Method))
	}))
	return protection.Handler(next)
}
