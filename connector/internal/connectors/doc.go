// Package connectors runs this node's instance of each connector. Package ingest reads Kafka and writes the
// rows, but it knows neither the catalog nor the configuration. This package connects it to both.
//
// Start with set.go, which starts and stops the instances, options.go, which configures each one, and
// host.go, through which it sees the cluster. Most other files implement a part of that host.
//
// The node calls [Set.Reconcile] from one goroutine. [Set.Stop] waits for the instances, and [Set.Close] for
// the sender that they share. Set.mu is never held across I/O.
package connectors
