package node

import (
	"nyala/connector/internal/cluster/peer"
)

// Private state that only the tests of this package examine.

func (n *Node) Handshakes() *peer.Handshakes { return n.admission.handshakes }

func (n *Node) Admitted() bool { return n.admission.passed.Load() }

func (n *Node) Others() []string { return n.Directory.Others() }

func (n *Node) Phase() string { return n.phase.Load().Text }

func (n *Node) Registered() <-chan struct{} { return n.ready }

func (n *Node) Broken() error { return n.broken() }

func RecordsMemory(memory int64) int64 { return divideMemory(memory).records }

func (n *Node) PeerCalls() peer.Handlers { return n.peerCalls }
