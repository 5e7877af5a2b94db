package access

// The Guard, and the check that precedes each route.

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/directory"
	"nyala/connector/web"
	"nyala/internal/wait"
	"nyala/offsets/assert"
)

// Dial connects to an address.
type Dial = func(ctx context.Context, addr string) (net.Conn, error)

// Guard secures one node. It is safe for concurrent use.
type Guard struct {
	config    *configs.Access
	self      configs.ClusterNode
	nodes     *directory.Directory
	log       *slog.Logger
	files     atomic.Pointer[files]
	reloading chan struct{} // capacity 1: held while the files are read
	provider  *provider     // nil without OIDC
	rejected  rejections

	// Follow sets these.
	view     func() *catalog.Snapshot
	now      func() time.Time
	caughtUp chan struct{} // closed by CaughtUp
}

// New reads a node's files. It returns nil if the configuration has no access section. dial connects to
// the OIDC provider.
func New(c *configs.Config, self configs.ClusterNode, nodes *directory.Directory, dial Dial, log *slog.Logger) (*Guard, error) {
	if c.Exposed() {
		log.Warn("access is open", "reason", configs.OpenAccessWarning)
	}
	if c.Access == nil {
		return nil, nil
	}
	g := &Guard{config: c.Access, self: self, nodes: nodes, log: log, reloading: make(chan struct{}, 1)}
	g.view = func() *catalog.Snapshot { return &catalog.Snapshot{} }
	f := files{}.reread(c.Access, self)
	if errs := f.errors(); len(errs) > 0 {
		return nil, fmt.Errorf("access: %w", errs[0])
	}
	g.files.Store(f)
	if c.Access.OIDC != nil {
		g.provider = &provider{config: c.Access.OIDC, files: &g.files, dial: dial, fetching: make(chan struct{}, 1)}
	}
	return g, nil
}

// Run keeps the files and the provider's keys current until ctx is done.
func (g *Guard) Run(ctx context.Context) {
	if g == nil {
		return
	}
	var work sync.WaitGroup
	defer work.Wait()
	if g.provider != nil {
		work.Go(func() { g.provider.run(ctx) })
	}
	for ctx.Err() == nil {
		wait.Sleep(ctx, ReloadInterval)
		g.Reload(ctx)
	}
}

// Enforces reports whether the node rejects clients that lack TLS or rights.
func (g *Guard) Enforces() bool { return g != nil && !g.config.Permissive }

// Need is what a route requires of its client. The zero value is invalid, so that no route is left
// open by omission.
type Need int

// The needs. Those of a table take its name from {table} in the route's pattern.
const (
	Probe       Need = iota + 1 // nothing, not even TLS: load balancers keep working
	Public                      // TLS only
	User                        // any valid token. The route calls CheckRead or Allows for each table
	Keys                        // a valid S3 signature. The route calls CheckObject
	Monitor                     // the right monitor
	Read                        // read:TABLE
	Write                       // write:TABLE
	ReadOrWrite                 // either
	Admin                       // the right admin
	Progress                    // the same, for a polled route that shows no rows or keys, and is not audited
	Node                        // the peer port, whose handshake has checked the certificate
)

// Protect returns a handler for the http address that checks a request, passes it to next, and audits
// it. fail responds with an error.
func (g *Guard) Protect(pattern string, need Need, next http.Handler, fail func(http.ResponseWriter, *http.Request, error)) http.Handler {
	assert.That(need >= Probe && need <= Node, "access: route %s has no right", pattern)
	assert.That(need < Read || need > ReadOrWrite || strings.Contains(pattern, "{table}"), "access: route %s has no table", pattern)
	if g == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s := &session{guard: g, address: r.RemoteAddr, route: pattern, table: r.PathValue("table")}
		r = r.WithContext(context.WithValue(r.Context(), sessionKey{}, s))
		out := &recorder{ResponseWriter: w, browser: r.Header.Get("Sec-Fetch-Site") != ""}
		defer func() { s.audit(r, need, out.status) }() // also if the response is aborted
		if err := s.enforce(s.admit(r, need)); err != nil {
			fail(out, r, err)
			return
		}
		next.ServeHTTP(out, r)
	})
}

// admit identifies the client, and checks its rights for a route.
func (s *session) admit(r *http.Request, need Need) (err error) {
	if err := s.enforce(s.guard.checkTransport(r, need)); err != nil || need == Node {
		return cmp.Or(err, forbidden("this route is only for nodes, at the peer port"))
	}
	identify := s.guard.identify
	if need == Keys {
		identify = s.guard.bySignature
	}
	behind := need > Public && s.guard.behind()
	if s.user, err = identify(r); behind && (s.user.Token != "" || err != nil) {
		if err := s.guard.awaitCatalog(r.Context(), need); err != nil {
			return err
		}
		s.user, err = identify(r)
	}
	switch {
	case need == Keys:
		return err
	case need == Probe || need == Public:
		return nil
	case err != nil:
		return err
	case need == User && s.user.Name == "" && len(s.guard.config.Anonymous) == 0:
		return unauthorized("a token is required")
	case need == User:
		return nil
	case need == Monitor:
		return s.require("monitor")
	case need == Write, need == ReadOrWrite && s.has("write:"+s.table):
		return s.require("write:" + s.table)
	case need == Read, need == ReadOrWrite:
		return s.require("read:" + s.table)
	}
	return s.require("admin")
}

// checkTransport checks a request without TLS. Its Host must be known, because a foreign page can point
// its own name at this node (DNS rebinding). With TLS, the browser would reject the certificate.
func (g *Guard) checkTransport(r *http.Request, need Need) error {
	host := strings.TrimSuffix(hostOf(r.Host), ".")
	switch {
	case r.TLS != nil:
	case !g.config.PlainHTTP && need != Probe:
		return web.Errorf(http.StatusForbidden, "tls_required", "this node requires TLS: use https://")
	case host != "" && net.ParseIP(host) == nil && !g.knowsHost(host):
		return web.Errorf(http.StatusForbidden, "unknown_host", "the host name %.100q is not in access.hosts", host)
	}
	return nil
}

// knowsHost reports whether a plain request may have a name in Host.
func (g *Guard) knowsHost(host string) bool {
	hosts := append([]string{"localhost"}, g.config.Hosts...)
	for _, n := range g.nodes.All() {
		hosts = append(hosts, n.Hosts()...)
	}
	return slices.ContainsFunc(hosts, func(h string) bool { return strings.EqualFold(h, host) })
}

// hostOf removes the port of an address, if it has one.
func hostOf(address string) string { return (&url.URL{Host: address}).Hostname() }

func unauthorized(format string, args ...any) error {
	return web.Errorf(http.StatusUnauthorized, "unauthorized", format, args...)
}

func forbidden(format string, args ...any) error {
	return web.Errorf(http.StatusForbidden, "forbidden", format, args...)
}
