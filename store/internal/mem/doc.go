// Package mem holds the rows of a MemRowSet, and finds them by key.
//
// A RowSet keeps the batches of the log as they are, and only numbers their rows. What it needs to
// find a key is built when something first asks for it, because a follower that ingests events may
// never need it:
//
//  1. Counters prove that keys with a sequence number are new (key_counters.go).
//  2. The encoded keys are needed to sort or compare rows (keys.go).
//  3. The index leads from a key to its newest row, and from there to the older ones (index.go).
//  4. Sorted runs serve short scans of key ranges (ranges.go).
//
// The package does not decide what a write does. Package store appends the batches, sets the
// deletions, and says which row is the newest of its key.
//
// # Goroutines and locks
//
// The package starts no goroutines. A RowSet has one writer at a time, which is the holder of the
// tablet's lock named turn. Scans may run concurrently. The lock order is turn, RowSet.lookups, and
// then RowSet.sorted or Pool.mu. None of the last three is held across I/O.
package mem
