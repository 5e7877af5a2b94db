// Package tabletwork flushes or compacts a tablet on request. Any node accepts the request, and passes it
// to the tablet's leader. The store also does both by itself, without this package.
//
// The work runs in its request's goroutine. The package has no lock.
package tabletwork
