// Package relay is the SQL gateway's connection to the cluster.
//
// A Cluster sends each request to a node that is ready, and repeats it at another node if that fails. All
// requests are reads, and any node serves the same files, so a statement survives the loss of its node.
//
// A Proxy is one engine's only way to the network. It forwards reads of the Iceberg catalog and of its files
// to the Cluster, and rejects everything else. A tunnel to a node would be simpler, but it could not change
// nodes within a statement or reject a write, and the engine would need the token.
//
// A Snapshot makes the proxies of a statement or a transaction load all tables as of one instant (snapshot.go).
// The requests of the fast path need no proxy, and read the same instants (select.go).
//
// # Goroutines and locks
//
// The caller owns Cluster.Run. A Proxy has the goroutines of an HTTP server, which Close ends. The locks are
// never nested.
package relay
