// Package ordered merges the rowsets of a tablet into one stream in key order, within a limit of
// memory.
//
// A Scan has a run for each rowset, and keeps the runs in a heap (merge.go). A DiskRowSet is sorted
// already, and a MemRowSet is sorted in parts (feed.go). If too many files overlap to keep all open, each
// is read ahead into a temporary file (spool.go). plan.go divides the memory.
//
// The package knows nothing of timestamps or predicates. Its Reader, which is the scanner of package
// store, selects the rows of each rowset.
//
// It starts no goroutines, and has no locks. The temporary file is unlinked as soon as it is created,
// and its format is in spool_block.go.
package ordered
