// Package reserve lets a Raft leader make a timestamp final without a log entry.
//
// A read at a timestamp is repeatable only if no later entry gets that timestamp or an earlier one.
// The leader can promise this for its own entries, but its successor knows nothing of the promise,
// and may have a slower clock. So the leader first reserves a span of timestamps through the log,
// and promises only within it. Entries of any other term are applied as of the end of that span.
//
// This is not a lease. Nobody waits for a reservation to expire, and no clock needs to be right: it
// only compares timestamps. It says nothing about who leads, which raftlog confirms for each read.
package reserve
