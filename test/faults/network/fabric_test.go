//go:build external && linux

package network

import (
	"bytes"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nyala/test/internal/netns"
	"nyala/test/internal/rig"
)

// id is a host of a subnet.
type id byte

const (
	hub id = iota
	n1
	n2
	n3
	n4
	n5
	n6
)

func (n id) String() string { return fmt.Sprintf("n%d", byte(n)) }

// An address is 10.SUBNET.MOVES.HOST. The hub is in subnet 0.
var (
	hubAddress     = netip.MustParseAddr("10.0.1.0")
	secondResolver = netip.MustParseAddr("10.0.2.0")
)

func subnetOf(a netip.Addr) byte { return a.As4()[1] }

func hostOf(a netip.Addr) id { return id(a.As4()[3]) }

const (
	prefixBits = 8
	mtu        = 1500
	delayedMax = 4096 // packets on their way to one host; more are dropped, as by a router
)

// fabric connects the hub to the subnets, which cannot reach each other.
type fabric struct {
	hub     *netns.Host
	subnets [256]atomic.Pointer[subnet]
}

func newFabric(t *testing.T) *fabric {
	host, err := netns.Current(netip.PrefixFrom(hubAddress, prefixBits), mtu)
	rig.Check(t, err)
	t.Cleanup(host.Close)
	f := &fabric{hub: host}
	rig.Exec(t, "", "ip", "address", "add", secondResolver.String(), "dev", "lo")
	f.serveNames(t, hubAddress)
	f.serveNames(t, secondResolver)
	go host.Forward(f.route)
	return f
}

func (f *fabric) route(b []byte) {
	p := parsePacket(b)
	if p == nil || p.to > n6 {
		return
	}
	number := subnetOf(p.source.Addr())
	if p.from == hub {
		number = subnetOf(p.target.Addr())
	}
	if s := f.subnets[number].Load(); s != nil {
		s.route(p)
	}
}

// rule is a fault. It may change a packet, and reports whether the packet is dropped. The rules of
// a subnet are never called concurrently.
type rule func(p *packet) (drop bool)

// subnet is the network of one cluster.
type subnet struct {
	number  byte
	hosts   [n6 + 1]*netns.Host
	delayed [n6 + 1]chan delayedPacket // by receiver; a timer for each packet would reorder them
	mu      struct {
		sync.Mutex
		rules []rule
		moves [n6 + 1]byte // how often each host has changed its address
		stale []id         // the hosts whose DNS cache has the first addresses
	}
}

type delayedPacket struct {
	bytes []byte
	due   time.Time
}

func (f *fabric) newSubnet(t *testing.T, number byte) *subnet {
	s := &subnet{number: number}
	s.hosts[hub] = f.hub
	for n := n1; n <= n6; n++ {
		host, err := netns.New(netip.PrefixFrom(s.resolve(hub, n), prefixBits), mtu)
		rig.Check(t, err)
		t.Cleanup(host.Close)
		s.hosts[n], s.delayed[n] = host, make(chan delayedPacket, delayedMax)
		go host.Forward(f.route)
		go s.deliverDelayed(n, t.Context().Done())
	}
	f.subnets[number].Store(s)
	return s
}

func (s *subnet) route(p *packet) {
	switch {
	case s.drops(p):
	case p.delay == 0:
		s.hosts[p.to].Deliver(p.bytes)
	default:
		select {
		case s.delayed[p.to] <- delayedPacket{bytes.Clone(p.bytes), time.Now().Add(p.delay)}:
		default:
		}
	}
}

func (s *subnet) deliverDelayed(to id, done <-chan struct{}) {
	for {
		select {
		case p := <-s.delayed[to]:
			time.Sleep(time.Until(p.due))
			s.hosts[to].Deliver(p.bytes)
		case <-done:
			return
		}
	}
}

func (s *subnet) drops(p *packet) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, drop := range s.mu.rules {
		if drop(p) {
			return true
		}
	}
	return false
}

func (s *subnet) add(r rule) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.rules = append(s.mu.rules, r)
}

// clear ends all faults.
func (s *subnet) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.rules, s.mu.stale = nil, nil
}
