// Package uncleared allocates buffers without zeroing them, for callers that overwrite every byte.
//
// Each replica allocates each log entry once, and zeroing those took 3 % of the CPU time of ingestion. The
// memory may hold anything that the process has freed, including erased rows and secrets. So a caller
// must never expose a byte that it has not written.
package uncleared
