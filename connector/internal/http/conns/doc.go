// Package conns keeps HTTP clients from exhausting a node. It bounds the number of connections, and
// closes those whose client has stalled.
//
// A connection has stalled when the node is waiting to read a request body or to write a response,
// and no byte moves for StallTimeout. Time that the node spends on a request does not count, and a
// slow client may take arbitrarily long. The ReadTimeout and WriteTimeout of net/http cannot
// express that, because they bound the entire request.
//
// The package also adds TLS to the connections of both ports, in tls.go. TLS is above the stall
// detection, because a TLS connection does not survive a write timeout.
//
// Only Listener.Shutdown has goroutines, and waits for them. Listener.mu is never held across I/O.
package conns
