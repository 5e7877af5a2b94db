// Package links decides which nodes get work while the network, a disk or a broker fails for only
// some of them.
//
// Requests go straight to a tablet's leader, so a node serves only if it reaches every leader. Raft
// needs less, a leader that reaches a quorum, and does not notice the difference. Each node therefore
// publishes a row with its pings: whom it cannot reach, which of its links are lossy (quality.go),
// how fast its disk is (speed.go), and what else fails for it. A node that hears both ends of a broken
// link relays their rows. Every node evaluates the same function of this matrix (verdict.go), and applies
// the result to itself.
//
// The verdicts are not in the catalog, because a node must act on them when it cannot reach the
// catalog's leader. So nodes may disagree for a few pings. Safety never depends on a verdict: a wrong
// one moves leaderships and partitions, which may happen at any time. A quarantined node still votes,
// replicates and tries to serve. The catalog's leader only copies the states of the disks to the catalog
// (View.Disks), because placement needs them too.
//
// # Goroutines and locks
//
// Monitor.Run evaluates the matrix once a ping, and waits for its probes of brokers. Monitor.mu and
// brokerProbes.mu are never held together, or across I/O.
//
// # Wire format
//
// A report is a JSON object that maps the sender, and the nodes that it relays, to their rows.
package links
