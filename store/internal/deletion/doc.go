// Package deletion holds the deletion vector, which has the delete time of each dead row of a rowset.
//
// A MemRowSet keeps all its deletions in a Vector. A DiskRowSet keeps only the recent ones there,
// until a flush moves them to a deletion file (package disk).
//
// A Vector has one writer and any number of readers, and needs no lock. The package starts no
// goroutines, and does no I/O.
package deletion
