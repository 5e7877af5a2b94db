package simnet

// Lost packets, which TCP sends again, and the statistics that a kernel keeps of them.

import (
	"time"

	"nyala/raftlog/internal/tcpinfo"
)

// resendFirst is the time until a lost packet is sent again. It doubles with each further loss.
const resendFirst = 200 * time.Millisecond

// SetPacketLoss loses a share, below 1, of the packets from one host to the other. A write is one packet.
// Unlike with SetLoss, it arrives, but late.
func (n *Network) SetPacketLoss(from, to string, share float64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mu.packetLoss[[2]string{from, to}] = share
}

// transmitLocked counts a packet whose way takes latency, and returns the delay that losses add.
func (c *conn) transmitLocked(latency time.Duration) (delay time.Duration) {
	if c.tcp.Sent > 0 {
		c.tcp.Jitter += ((latency - c.latency).Abs() - c.tcp.Jitter) / 4
	}
	c.latency = latency
	c.tcp.Sent++
	share := c.n.mu.packetLoss[[2]string{c.local, c.remote}]
	for timeout := resendFirst; share > 0 && c.n.mu.rng.Float64() < share; timeout *= 2 {
		c.tcp.Sent++
		c.tcp.Resent++
		delay += timeout
	}
	return delay
}

// TCPInfo serves tcpinfo.Of.
func (c *conn) TCPInfo() tcpinfo.Info {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	return c.tcp
}
