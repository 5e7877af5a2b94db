// Package conns keeps HTTP clients from exhausting a node. It bounds the number of connections, and
// closes those whose client has stalled.
//
// A connection has stalled when the node waits to read a request's body or to write an answer, and
// no byte moves for StallTimeout. Time that the node spends on a request does not count, and a slow
// client may take as long as it likes. The ReadTimeout and WriteTimeout of net/http cannot express
// that: they bound the whole request.
//
// The package has no goroutines. Listener.mu is never held across I/O.
package conns
