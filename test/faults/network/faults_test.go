//go:build external && linux

package network

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"nyala/test/internal/rig"
)

// dropping returns the fault of dropping what a rule selects.
func dropping(r rule) func(*cluster) { return func(c *cluster) { c.net.add(r) } }

func betweenNodes(p *packet) bool { return p.from != hub && p.to != hub }

func (p *packet) involves(n id) bool { return p.from == n || p.to == n }

func link(a, b id) rule { return func(p *packet) bool { return p.involves(a) && p.involves(b) } }

// peersOf selects the traffic between a node and all others.
func peersOf(n id) rule { return func(p *packet) bool { return betweenNodes(p) && p.involves(n) } }

// hubPort selects the traffic between a node and a port of the hub.
func hubPort(n id, port uint16) rule {
	server := netip.AddrPortFrom(hubAddress, port)
	return func(p *packet) bool { return p.involves(n) && (p.source == server || p.target == server) }
}

// share selects a percentage of the packets between nodes.
func share(percent int) rule {
	random := rand.New(rand.NewPCG(1, 1))
	return func(p *packet) bool { return betweenNodes(p) && random.IntN(100) < percent }
}

func both(a, b rule) rule { return func(p *packet) bool { return a(p) && b(p) } }

// periodically applies a rule at the start of each period.
func periodically(length, period time.Duration, r rule) rule {
	began := time.Now()
	return func(p *packet) bool { return time.Since(began)%period < length && r(p) }
}

// blackOut drops all packets between nodes, and returns when that has ended.
func (c *cluster) blackOut(length time.Duration) {
	end := time.Now().Add(length)
	c.net.add(func(p *packet) bool { return betweenNodes(p) && time.Now().Before(end) })
	time.Sleep(length)
}

// reject resets the connections that one node has dialed to another, as a firewall does.
func (c *cluster) reject(from, to id) {
	c.net.add(func(p *packet) bool {
		rejected := p.from == from && p.to == to && slices.Contains([]uint16{peerPort, httpPort}, p.target.Port())
		if rejected && !p.has(flagRST) {
			c.net.hosts[from].Deliver(p.reset())
		}
		return rejected
	})
}

// forgetConnections drops the packets of all open connections, except for the clients'.
func (c *cluster) forgetConnections() {
	known := map[[2]netip.AddrPort]bool{}
	c.net.add(func(p *packet) bool {
		way := [2]netip.AddrPort{p.source, p.target}
		if p.has(flagSYN) {
			known[way] = true
		}
		client := !betweenNodes(p) && (p.source.Port() == httpPort || p.target.Port() == httpPort)
		return p.isTCP() && !client && !known[way]
	})
}

// damage changes a bit in one of 100 packets between nodes, so that TCP does not notice.
func (c *cluster) damage() {
	selected, random := share(1), rand.New(rand.NewPCG(2, 2))
	c.net.add(func(p *packet) bool {
		if selected(p) && len(p.payload()) > 0 {
			p.payload()[random.IntN(len(p.payload()))] ^= 1 << random.IntN(8)
			setChecksums(p.bytes)
		}
		return false
	})
}

// separate gives all pairs of nodes a round-trip time.
func (c *cluster) separate(roundTrip time.Duration) {
	c.net.add(func(p *packet) bool {
		if betweenNodes(p) {
			p.delay += roundTrip / 2
		}
		return false
	})
}

// throttle limits each direction of a node's link to its peers, and drops what its queue cannot hold.
func (c *cluster) throttle(n id, bitsPerSecond int) {
	const queueMax = 100 * time.Millisecond
	busyUntil := map[bool]time.Time{} // by whether the node sends
	c.net.add(func(p *packet) bool {
		if !peersOf(n)(p) {
			return false
		}
		queued := max(time.Until(busyUntil[p.from == n]), 0)
		if queued > queueMax {
			return true
		}
		p.delay = queued + time.Duration(8*len(p.bytes))*time.Second/time.Duration(bitsPerSecond)
		busyUntil[p.from == n] = time.Now().Add(p.delay)
		return false
	})
}

// powerOff kills nodes so that nobody sees their connections close.
func (c *cluster) powerOff(nodes ...id) {
	c.net.add(func(p *packet) bool { return slices.ContainsFunc(nodes, p.involves) })
	for _, n := range nodes {
		c.kill(n)
	}
}

// reschedule restarts a node at a new address, like a pod. The stale nodes resolve its old one.
func (c *cluster) reschedule(n id, stale ...id) {
	c.stop(n)
	rig.Check(c.t, c.net.move(n, stale...))
	c.start(n)
}
