package clustertest

// DNS: a name server for the nodes, which can be slow or fail.

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"nyala/internal/wait"
)

// DNS resolves the host nX to 10.0.0.X. The network knows hosts by name, so Dial maps that back.
type DNS struct {
	mu    sync.Mutex
	delay time.Duration
	err   error
	hosts map[string][]string
}

// Set makes each lookup take a time, and then fail with err unless that is nil.
func (d *DNS) Set(delay time.Duration, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.delay, d.err = delay, err
}

// Point makes a name resolve to the addresses of other hosts.
func (d *DNS) Point(name string, hosts ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.hosts == nil {
		d.hosts = map[string][]string{}
	}
	d.hosts[name] = hosts
}

// lookup returns node.Options.Lookup. d may be nil.
func (d *DNS) lookup() func(context.Context, string) ([]netip.Addr, error) {
	if d == nil {
		return nil
	}
	return func(ctx context.Context, name string) (ips []netip.Addr, _ error) {
		d.mu.Lock()
		delay, err, hosts := d.delay, d.err, d.hosts[name]
		d.mu.Unlock()
		if !wait.Sleep(ctx, delay) {
			return nil, ctx.Err()
		}
		if err != nil {
			return nil, err
		}
		if hosts == nil {
			hosts = []string{name}
		}
		for _, host := range hosts {
			ips = append(ips, netip.MustParseAddr("10.0.0."+host[1:]))
		}
		return ips, nil
	}
}

// byName returns the network's name for an address. d may be nil.
func (d *DNS) byName(addr string) string {
	if a, err := netip.ParseAddrPort(addr); d != nil && err == nil && a.Addr().IsPrivate() {
		return fmt.Sprintf("n%d:%d", a.Addr().As4()[3], a.Port())
	}
	return addr
}
