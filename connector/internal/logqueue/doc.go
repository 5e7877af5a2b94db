// Package logqueue decouples a node from whatever reads its log. A Queue has one goroutine, which Close
// abandons if the reader has stalled. Its lock is never held across a write.
package logqueue
