// Package fetch bounds the memory that a Kafka client needs for its fetches.
//
// A fetch is limited in bytes on the wire, but it is decompressed before it can be polled, and may
// then be a thousand times as large. Two types limit that from both sides:
//
//   - Size measures how much the last fetches have grown, and chooses the size of the next ones.
//   - Decompressor rejects a batch that is too large, and defers further batches once a poll has
//     reached its limit. It owns a pool for batches and their records, which Recycle refills.
//
// A consumer passes both to its client, and calls Decompressor.Polled and Size.Adjust after each poll.
//
// # Goroutines and locks
//
// The package has no goroutines. The client calls it from one goroutine for each broker, so both types
// are safe for concurrent use. The pool and Size each have a mutex, under which no other is taken.
package fetch
