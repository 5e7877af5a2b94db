// Package system runs a node's member of the system group, the Raft group that replicates the
// catalog. Every change of the catalog is proposed through it. It starts no goroutines.
package system
