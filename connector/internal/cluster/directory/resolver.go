package directory

// Resolver: looks up the nodes' host names, and falls back to their last addresses.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"nyala/internal/wait"
	"nyala/store/vfs"
)

const (
	lookupTimeout = 30 * time.Second       // allows for several name servers that do not respond
	dialWait      = 100 * time.Millisecond // the age of a lookup at which dials use the last addresses
	listenWait    = 7 * time.Second        // the same for a listener, which cannot move later; a dead name server costs 5 s
)

// ResolverOptions are the dependencies of a Resolver.
type ResolverOptions struct {
	Nodes  *Directory
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error) // nil leaves names to Dial and Listen
	Dial   func(ctx context.Context, addr string) (net.Conn, error)
	Listen func(addr string) (net.Listener, error)
	FS     vfs.FS
	File   string
	Logger *slog.Logger
}

// Resolver connects to nodes by name. It is safe for concurrent use.
//
// Every dial starts a lookup or shares a running one, so a node that has moved is found as soon as DNS
// knows. A lookup outlives its dial, and a slow answer serves the next one.
type Resolver struct {
	o       ResolverOptions
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	lookups sync.WaitGroup
	changed chan struct{} // capacity 1: the addresses need to be saved
	mu      struct {
		sync.Mutex
		addresses map[string][]netip.Addr // by host: its last answer, with those that failed last. The lists are immutable
		failures  map[string]string       // by host: why its last lookup failed
		running   map[string]*lookup
	}
}

type lookup struct {
	began time.Time
	done  chan struct{}
}

// NewResolver returns a Resolver with the addresses that were saved.
func NewResolver(o ResolverOptions) *Resolver {
	r := &Resolver{o: o, changed: make(chan struct{}, 1)}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.mu.addresses, r.mu.failures, r.mu.running = r.load(), map[string]string{}, map[string]*lookup{}
	return r
}

// Dial connects to the first address of a host that responds. The addresses share the time.
func (r *Resolver) Dial(ctx context.Context, address string) (net.Conn, error) {
	host, port, named := r.split(address)
	if !named {
		return r.o.Dial(ctx, address)
	}
	ips, failure := r.resolve(ctx, host, dialWait)
	for i, ip := range ips {
		attempt, cancel := ctx, func() {}
		if deadline, ok := ctx.Deadline(); ok {
			attempt, cancel = context.WithTimeout(ctx, time.Until(deadline)/time.Duration(len(ips)-i))
		}
		conn, err := r.o.Dial(attempt, net.JoinHostPort(ip.String(), port))
		cancel()
		if err == nil {
			return conn, nil
		}
		r.demote(host, ip)
		failure = cmp.Or(failure, err)
	}
	return nil, failure
}

// Listen listens at one address of a host. Like net.Listen, it prefers IPv4.
func (r *Resolver) Listen(ctx context.Context, address string) (net.Listener, error) {
	host, port, named := r.split(address)
	if !named {
		return r.o.Listen(address)
	}
	ips, err := r.resolve(ctx, host, listenWait)
	if err != nil {
		return nil, err
	}
	ip := ips[max(slices.IndexFunc(ips, netip.Addr.Is4), 0)]
	return r.o.Listen(net.JoinHostPort(ip.String(), port))
}

// split splits an address, and reports whether its host needs a lookup.
func (r *Resolver) split(address string) (host, port string, named bool) {
	host, port, _ = net.SplitHostPort(address)
	_, err := netip.ParseAddr(host)
	return host, port, r.o.Lookup != nil && host != "" && err != nil
}

// resolve returns at least one address. If it has an earlier answer, it waits for a new one only until
// the lookup has run for limit.
func (r *Resolver) resolve(ctx context.Context, host string, limit time.Duration) ([]netip.Addr, error) {
	l := r.start(host)
	var late <-chan time.Time
	if ips, _ := r.last(host); len(ips) > 0 {
		late = time.After(limit - time.Since(l.began))
	}
	select {
	case <-l.done:
	case <-late:
	case <-ctx.Done():
	}
	ips, failure := r.last(host)
	if len(ips) == 0 {
		return nil, fmt.Errorf("DNS lookup of %s: %s", host, cmp.Or(failure, "no response yet"))
	}
	return ips, nil
}

func (r *Resolver) last(host string) (ips []netip.Addr, failure string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.addresses[host], r.mu.failures[host]
}

// demote makes later dials try an address last.
func (r *Resolver) demote(host string, ip netip.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if ips := r.mu.addresses[host]; len(ips) > 1 && ips[0] == ip {
		r.mu.addresses[host] = slices.Concat(ips[1:], ips[:1])
	}
}

// start returns the running lookup of a host, or a new one.
func (r *Resolver) start(host string) *lookup {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.mu.running[host]; l != nil {
		return l
	}
	l := &lookup{began: time.Now(), done: make(chan struct{})}
	if r.ctx.Err() != nil {
		close(l.done)
		return l
	}
	r.mu.running[host] = l
	r.lookups.Go(func() {
		defer close(l.done)
		ctx, cancel := context.WithTimeout(r.ctx, lookupTimeout)
		defer cancel()
		ips, err := r.o.Lookup(ctx, host)
		r.finish(host, ips, err)
	})
	return l
}

// finish records the outcome of a lookup. Even "no such host" keeps the addresses, because a name server
// that has lost its data says so too.
func (r *Resolver) finish(host string, answer []netip.Addr, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.mu.running, host)
	if err != nil || len(answer) == 0 {
		r.mu.failures[host] = describe(err)
		return
	}
	delete(r.mu.failures, host)
	var ips []netip.Addr
	for _, ip := range answer {
		ips = append(ips, ip.Unmap())
	}
	sorted := func(ips []netip.Addr) []netip.Addr { return slices.SortedFunc(slices.Values(ips), netip.Addr.Compare) }
	if !slices.Equal(sorted(ips), sorted(r.mu.addresses[host])) {
		r.mu.addresses[host] = ips
		wait.Signal(r.changed)
	}
}

// describe returns the cause of a failed lookup, in words that are the same on every node.
func describe(err error) string {
	dns, ok := errors.AsType[*net.DNSError](err)
	switch {
	case err == nil, ok && dns.IsNotFound:
		return "no such host"
	case ok && dns.IsTimeout, errors.Is(err, context.DeadlineExceeded):
		return "no name server responds"
	}
	return "the name server is unreachable or reports an error"
}

// Close cancels the lookups, and waits for them.
func (r *Resolver) Close() {
	r.mu.Lock()
	r.cancel()
	r.mu.Unlock()
	r.lookups.Wait()
}
