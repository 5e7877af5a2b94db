//go:build external

package nemesis

import (
	"sync"
	"time"
)

// network describes the faults between nodes, and between them and Kafka. A wiring implements them.
type network struct {
	mu struct {
		sync.Mutex
		names    map[string]string // by the address that they listen at
		links    map[way]link
		repaired chan struct{} // closed by repair
	}
}

// wiring connects the nodes: hosts in namespaces, or a proxy.
type wiring interface {
	testHost() string     // where the nodes reach the test's process
	proxyAddress() string // through which they dial; "": none
	place(*node) error    // gives a new node its address
}

type way struct{ from, to string }

// link is the faults of one direction between two hosts. The zero value means none.
type link struct {
	blocked bool // no bytes go this way
	walled  bool // connections dialed in this direction carry no data, as with a firewall
	delay   time.Duration
	loss    float64 // the share of packets that are lost; a proxy sees none
}

func newNetwork() *network {
	n := &network{}
	n.mu.names, n.mu.links, n.mu.repaired = map[string]string{}, map[way]link{}, make(chan struct{})
	return n
}

func (n *network) name(name string, addresses ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, address := range addresses {
		n.mu.names[address] = name
	}
}

func (n *network) set(from, to string, l link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if from != to {
		n.mu.links[way{from, to}] = l
	}
}

func (n *network) repair() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.mu.links)
	close(n.mu.repaired)
	n.mu.repaired = make(chan struct{})
}

// nameOf returns the name of the listener at an address, or "".
func (n *network) nameOf(address string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mu.names[address]
}

// linkOf returns the faults of one direction, for a connection that was dialed in the same or the
// opposite direction. They last until repaired is closed.
func (n *network) linkOf(along, dialed way) (l link, repaired <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l = n.mu.links[along]
	l.blocked = l.blocked || n.mu.links[dialed].walled
	return l, n.mu.repaired
}
