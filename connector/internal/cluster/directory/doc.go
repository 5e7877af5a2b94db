// Package directory knows which nodes the cluster has, and where they are. Components query the
// Directory on each use, and keep no list of their own. The Resolver turns their host names into IP
// addresses, and bridges DNS outages.
//
// Resolver.Run refreshes and saves the addresses. Each lookup has a goroutine, which Close waits for.
// No lock is held while another is taken.
//
// The Resolver's file is a JSON object from host names to lists of IP addresses. It is only a cache: it
// may be deleted, and the handshake detects a wrong address.
package directory
