package links

// Finds out whether a broker is unreachable for one node or for all.

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	brokerProbeLimit = 3 * time.Second
	// brokerMemory is how long a broker that no node reaches is probed after a connector's last
	// attempt. It may have been decommissioned.
	brokerMemory = 30 * time.Second
)

// brokerProbes dials the brokers that a connector of any node has failed to reach. Connectors cannot
// tell by themselves: a quarantined node runs none, and the others may not need that broker.
type brokerProbes struct {
	dial    func(ctx context.Context, address string) (net.Conn, error)
	running sync.WaitGroup
	mu      struct {
		sync.Mutex
		brokers map[string]*broker // by address
	}
}

type broker struct {
	needed        time.Time // when it was last lost here although it was in use; reset by a successful probe
	probing       bool
	lost, reached bool // the result of the last attempt; neither before the first
}

func (p *brokerProbes) brokerLocked(address string) *broker {
	if p.mu.brokers[address] == nil {
		p.mu.brokers[address] = &broker{}
	}
	return p.mu.brokers[address]
}

// fail records that a connector could not connect to a broker.
func (p *brokerProbes) fail(address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	b := p.brokerLocked(address)
	b.needed, b.lost, b.reached = time.Now(), true, false
}

// update starts the next probes, and returns the results so far. others has the other nodes' rows.
func (p *brokerProbes) update(ctx context.Context, others matrix) (lost, reached []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	requested := map[*broker]bool{}
	for _, r := range others {
		for _, address := range r.LostBrokers {
			requested[p.brokerLocked(address)] = true
		}
	}
	for address, b := range p.mu.brokers {
		if b.lost && others.reachesBroker(address) {
			b.needed = time.Now()
		}
		switch {
		case time.Since(b.needed) < brokerMemory:
			lost = append(lost, address)
		case !requested[b]:
			delete(p.mu.brokers, address)
			continue
		case b.reached:
			reached = append(reached, address)
		}
		if !b.probing {
			b.probing = true
			p.running.Go(func() { p.probe(ctx, address, b) })
		}
	}
	slices.Sort(lost)
	slices.Sort(reached)
	return lost, reached
}

func (p *brokerProbes) probe(ctx context.Context, address string, b *broker) {
	ctx, cancel := context.WithTimeout(ctx, brokerProbeLimit)
	defer cancel()
	conn, err := p.dial(ctx, address)
	if err == nil {
		conn.Close()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	b.probing, b.lost, b.reached = false, err != nil, err == nil
	if b.reached {
		b.needed = time.Time{}
	}
}
