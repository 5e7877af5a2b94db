// Package cache is a node's one cache of what it reads from immutable files.
//
// It has no keys. The user of a value keeps a Slot for it, so a hit is two loads and takes no lock.
// Values are immutable and owned by the garbage collector, so an eviction affects no reader.
//
// The package has no goroutines and reads no clock. Its one lock is never held across a callback.
package cache
