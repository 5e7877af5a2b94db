package tokens

// The routes, and the loop that passes on a file's revocations.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/params"
	"nyala/connector/web"
	"nyala/internal/wait"
)

// AwaitPath is the route for other nodes. It is followed by a generation of the catalog.
const AwaitPath = "/internal/v1/catalog/"

// confirmLimit is how long a response waits for the other nodes to apply its change.
const confirmLimit = 3 * time.Second

// Server is safe for concurrent use.
type Server struct{ *feature.Host }

// Run catches up with the catalog, and then revokes what the tokens file marks as revoked.
func (s *Server) Run(ctx context.Context) {
	if s.Guard == nil {
		return
	}
	catchUp := func() error {
		ctx, cancel := context.WithTimeout(ctx, s.System.Timeout())
		defer cancel()
		_, err := s.System.Barrier(ctx, 0) // this node's clock is not checked yet
		return err
	}
	if wait.Retry(ctx, 10*time.Millisecond, 100*time.Millisecond, catchUp) != nil {
		return
	}
	s.Guard.CaughtUp()
	for wait.Sleep(ctx, access.ReloadInterval) {
		for _, id := range s.Guard.Revoked() {
			if s.System.Catalog.Snapshot().TokenRevoked(id) {
				continue
			}
			if err := s.commit(ctx, catalog.ReplaceToken{ID: id}); err != nil {
				break // Guard.Report has a note, and the next round retries
			}
		}
	}
}

var hashPattern = regexp.MustCompile(`^[0-9a-f]{64}$`)

var errHash = web.BadRequest("sha256: want the SHA-256 hash of a token, as 64 lower-case hex digits")

// errUnknown omits the name, which may be the token itself.
var errUnknown = web.Errorf(http.StatusNotFound, "token_not_found", "the tokens file of this node has no token with this name")

// named returns the token that a request names.
func (s *Server) named(r *http.Request) (configs.Token, bool) {
	if s.Guard == nil {
		return configs.Token{}, false
	}
	s.Guard.Reload(r.Context())
	return s.Guard.Token(r.PathValue("name"))
}

// ServeRevoke revokes a token by its name. sha256 adds one that this node's file may lack.
func (s *Server) ServeRevoke(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	hashes := q["sha256"]
	if q.Has("sha256") && !hashPattern.MatchString(hashes[0]) {
		return errHash
	}
	if t, ok := s.named(r); ok {
		hashes = append(hashes, t.SHA256)
	}
	if len(hashes) == 0 {
		return errUnknown
	}
	for _, hash := range slices.Compact(hashes) {
		if err := s.commit(r.Context(), catalog.ReplaceToken{ID: access.SecretID(hash)}); err != nil {
			return err
		}
	}
	return s.respond(w, r)
}

// ServeRotate adds a secret to a token, and ends its earlier ones.
func (s *Server) ServeRotate(w http.ResponseWriter, r *http.Request) error {
	q := params.Of(r.URL.Query())
	overlap := q.Duration("overlap")
	t, known := s.named(r)
	switch {
	case !hashPattern.MatchString(q.Get("sha256")):
		return errHash
	case !known:
		return errUnknown
	case !t.Expires.IsZero() && time.Now().After(t.Expires):
		return web.Errorf(http.StatusConflict, "conflict", "the token %s has expired: revoke it, and create a new one", t.Name)
	}
	change := catalog.ReplaceToken{ID: access.SecretID(t.SHA256), Next: access.SecretID(q.Get("sha256")), Overlap: overlap}
	if err := s.commit(r.Context(), change); err != nil {
		return err
	}
	return s.respond(w, r)
}

func (s *Server) commit(ctx context.Context, c catalog.ReplaceToken) error {
	ctx, cancel := context.WithTimeout(ctx, s.System.Timeout())
	defer cancel()
	_, err := s.System.Latest(ctx) // waits for a leader
	if err == nil {
		_, err = s.System.Commit(ctx, c)
	}
	if err != nil && !errors.As(err, new(*catalog.RefusedError)) {
		return web.Errorf(http.StatusServiceUnavailable, "catalog_unavailable", "the change is not confirmed, so repeat it: %v", err)
	}
	return system.AsConflict(err)
}

// respond waits until the other nodes have this node's catalog, and names those that do not.
func (s *Server) respond(w http.ResponseWriter, r *http.Request) error {
	view := s.System.Catalog.Snapshot()
	_, failed := peer.QueryEach(r.Context(), s.Directory.Others(), confirmLimit, func(ctx context.Context, node string) (ok bool, _ error) {
		err := s.Peers.Post(ctx, node, fmt.Sprint(AwaitPath, view.Generation), &ok)
		return ok, err
	})
	return web.WriteJSON(w, api.TokenChange{Unconfirmed: append([]string{}, slices.Sorted(maps.Keys(failed))...)})
}

// ServeAwait responds once this node's catalog has a generation.
func (s *Server) ServeAwait(w http.ResponseWriter, r *http.Request) error {
	generation, err := strconv.ParseUint(r.PathValue("generation"), 10, 64)
	if err != nil {
		return web.BadRequest("want a generation of the catalog")
	}
	if _, err := s.System.Catalog.Await(r.Context(), generation); err != nil {
		return err
	}
	return web.WriteJSON(w, true)
}
