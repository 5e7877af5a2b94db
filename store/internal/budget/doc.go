// Package budget accounts for the memory that a node uses for rows, and provides its backpressure.
//
// A Budget has two kinds of users. Ingestion and reads, which get it from package store, wait for
// memory (Acquire, Await) or borrow it (Lend). The storage engine never waits. It reports what its
// MemRowSets, DiskRowSets and compactions hold (Add), and learns when it must flush (Pressure).
//
// The Budget also owns the cache of all files, whose limit it adjusts after each change of the
// usage.
//
// The package starts no goroutines. Budget.mu is taken after the locks of package store, and before
// the lock of the cache.
package budget
