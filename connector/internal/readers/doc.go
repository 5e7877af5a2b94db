// Package readers tracks the reads that a node coordinates, and decides which of them hold the history of
// their table. The node records those in the catalog, where every tablet's leader and the status find them.
//
// The package has no goroutines.
package readers
