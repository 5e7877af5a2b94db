// Package clocks keeps a node's view of the cluster's time up to date, and reports it to operators.
// [Keeper.Run] starts one goroutine for each peer, and waits for them.
package clocks
