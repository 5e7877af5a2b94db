package clustertest

// The network between the nodes, and its faults.

import (
	"context"
	"net"
	"strings"
	"time"

	"nyala/store/vfs"
)

// Dial returns the function with which a node dials other nodes and Kafka.
func (c *Cluster) Dial(id string) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		addr = c.DNS.byName(addr)
		if strings.HasPrefix(addr, "n") {
			return c.Net.Host(id+addr[2:]).Dial(ctx, addr) // a host for each port
		}
		return c.Wires[id].dial(ctx, &c.KafkaNetwork, addr)
	}
}

// hang blocks all traffic to and from a node for a time, or until Resume, as if its process were
// suspended. Messages in flight arrive afterwards.
func (c *Cluster) hang(id string, limit time.Duration) {
	ended := make(chan struct{})
	c.traps.Lock()
	if c.traps.hung == nil {
		c.traps.hung = map[string]chan struct{}{}
	}
	if c.traps.hung[id] != nil {
		c.traps.Unlock()
		return
	}
	c.traps.hung[id] = ended
	c.traps.Unlock()
	disk, wire := c.Disks[id], c.Wires[id]
	remove := disk.Faulty.Add(vfs.Rule{Hang: ended})
	wire.Stall(true)
	c.Isolate(id, true)
	defer time.AfterFunc(limit, func() { c.Resume(id) }).Stop()
	<-ended
	remove()
	wire.Stall(false)
	c.Isolate(id, false)
}

// Resume ends a node's hang.
func (c *Cluster) Resume(id string) {
	c.traps.Lock()
	defer c.traps.Unlock()
	if ended := c.traps.hung[id]; ended != nil {
		close(ended)
		delete(c.traps.hung, id)
	}
}

// Links are the pairs of addresses by which two nodes reach each other.
func Links(from, to string) [][2]string {
	return [][2]string{{from + ":7401", to + ":7401"}, {from + ":7481", to + ":7481"}}
}

// Isolate cuts a node off from the other nodes, or reconnects it.
func (c *Cluster) Isolate(id string, on bool) {
	for _, port := range []string{":7401", ":7481"} {
		if on {
			c.Net.Isolate(id + port)
		} else {
			c.Net.Rejoin(id + port)
		}
	}
}

// Cut breaks the link between two nodes, or repairs it.
func (c *Cluster) Cut(a, b string, on bool) {
	for _, l := range Links(a, b) {
		if on {
			c.Net.Partition(l[0], l[1])
		} else {
			c.Net.Heal(l[0], l[1])
		}
	}
}

// LosePackets loses a share of the packets between two nodes, in both directions. 0 repairs the link.
func (c *Cluster) LosePackets(a, b string, share float64) {
	for _, l := range Links(a, b) {
		c.Net.SetPacketLoss(l[0], l[1], share)
		c.Net.SetPacketLoss(l[1], l[0], share)
	}
}

// Firewall rejects the connections of one node to another, or ends that.
func (c *Cluster) Firewall(from, to string, on bool) {
	for _, l := range Links(from, to) {
		c.Net.Firewall(l[0], l[1], on)
	}
}
