//go:build nemesis

package nemesis

import (
	"sync"
	"time"
)

// network says what is wrong between nodes, and between them and Kafka. A wiring carries it out.
type network struct {
	mu struct {
		sync.Mutex
		names  map[string]string // by the address that they listen at
		links  map[way]link
		mended chan struct{} // closed by mend
	}
}

// wiring connects the nodes: hosts in namespaces, or a proxy.
type wiring interface {
	testHost() string     // where the nodes reach the test's process
	proxyAddress() string // through which they dial; "": none
	place(*node) error    // gives a new node its address
}

type way struct{ from, to string }

// link is what happens on a way. The zero value is nothing.
type link struct {
	cut    bool // no bytes go this way
	walled bool // connections that are dialed this way carry nothing, as behind a firewall
	delay  time.Duration
	loss   float64 // the share of packets that are lost; a proxy sees none
}

func newNetwork() *network {
	n := &network{}
	n.mu.names, n.mu.links, n.mu.mended = map[string]string{}, map[way]link{}, make(chan struct{})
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

func (n *network) mend() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.mu.links)
	close(n.mu.mended)
	n.mu.mended = make(chan struct{})
}

// nameOf says who listens at an address; "": nobody.
func (n *network) nameOf(address string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mu.names[address]
}

// linkOf says what happens along a way until it is mended, in a connection that was dialed along the
// same or the opposite one.
func (n *network) linkOf(along, dialed way) (l link, mended <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l = n.mu.links[along]
	l.cut = l.cut || n.mu.links[dialed].walled
	return l, n.mu.mended
}
