// Package simnet is an in-memory network for tests. It provides listeners and connections between
// named hosts, and simulates latency, limited bandwidth, one-way and two-way partitions, resets,
// random loss and host crashes.
//
// It models TCP as seen through the socket API. A partition only delays data: bytes written during
// it arrive when it heals, unless the caller's deadline or keepalive closes the connection first.
// Loss appears as a connection reset, as when retransmission gives up. Bytes are never duplicated,
// corrupted or reordered.
//
// All blocking uses sync.Cond, channels and the timers of package time, so a testing/synctest
// bubble sees it as durably blocked and advances its clock. Nothing sleeps while holding a lock.
// The only goroutines are those of expiring timers.
//
// The lock order is Network.mu, then pipe.mu. A pipe never calls into the Network while it holds
// its own lock.
package simnet
