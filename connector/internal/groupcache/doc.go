// Package groupcache holds the partial groups that a node's aggregations have computed, so that a
// repeated one reads only the rows that have changed. Package read decides what to remember.
//
// No entry is ever invalidated: its Key and Version identify the rows that it was computed from.
// Entries whose rows no longer exist are evicted as the least recently used. Groups hold users' values,
// so a purge calls Clear.
//
// The package starts no goroutines. The memory budget calls SetLimit with its own lock held, so the
// lock of a Cache comes after that one.
package groupcache
