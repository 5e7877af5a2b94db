// Package gather copies selected rows of several batches into a new batch.
//
// Scans of MemRowSets, ordered scans and reads of wide rows use it. It has no state.
package gather
