// Package replicas runs the tablet replicas that the catalog assigns to a node. It connects the
// store with the log, repairs damaged replicas, and opens sleeping tablets for reads.
//
// The node runs [Set.Run] in a goroutine, and no other goroutine starts or stops a replica
// meanwhile. Each repair runs in a goroutine of [Options.Go].
package replicas
