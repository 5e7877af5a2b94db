// Package disk has the open DiskRowSets of a tablet, and decides how long their files exist.
//
// Package rowset reads the two immutable files of a DiskRowSet. This package adds what changes: which
// rows are dead, and who still uses the files. It knows nothing of the log or of MemRowSets.
//
// # Rowsets
//
// A Source opens a RowSet from its listing in the manifest, without reading anything. A RowSet counts
// its users (Hold, Release), so a scan can finish after a compaction has replaced it.
//
// A row is first marked deleted in memory (RowSet.Delete). With the next flush, a DeletionJob moves
// those deletions to a run in a deletion file, whose format is in deletion_file.go. A DeadCursor
// combines the runs and the recent deletions, and reads one bit for each row through the cache. A
// Carry moves the deletions of a compaction's inputs to its outputs.
//
// # Files
//
// A Directory has the users of each file of a tablet. One sweep deletes the files that no manifest
// lists, and that no reader, lease or unfinished command uses. Nothing else deletes a file.
//
// # Goroutines and locks
//
// The package starts no goroutines. Any goroutine may read a RowSet that it holds. Deletions have one
// writer at a time, which is the holder of the tablet's lock named turn. The lock order is:
//
//  1. Directory.Lock, which is held across I/O
//  2. the tablet's locks
//  3. Directory.mu
package disk
