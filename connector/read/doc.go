// Package read reads tables. Reader.Rows executes a query on all tablets of a table, local or
// remote, as of one timestamp. SQL, exports, verification and the HTTP routes for rows are built on
// it.
//
// # The read path
//
//  1. query.Bind checks the request's column names and filters against the table's schema.
//  2. Reader.Settle chooses the timestamp, and makes it final in each tablet. The snapshot then
//     contains every write that was acknowledged earlier, and no row can be added to it later. For
//     a user's read, the leaders confirm this without a log entry (raftlog.ReadIndex). The node's
//     own reads advance the tablets through their logs, so that every replica knows. Concurrent
//     reads share this step, and a timestamp that is already final skips it.
//  3. Reader.openTablet reads each tablet from the local replica. If there is none, or it is
//     lagging, or its disk hangs, the read falls back to the other replicas.
//  4. For key order, the tablets' streams are merged (query.Merge), with a small limit first up to the
//     key where it is reached (keys_first.go). Otherwise goroutines, which the read waits for, scan
//     tablets on the idle cores (parallel.go). For group_by and aggregate, they add them to one set of
//     groups. Other nodes aggregate their own tablets first.
//
// Between steps 2 and 3, a user's read passes admission control, which reserves its memory from the
// budget (admission.go).
//
// A get (get.go) is such a read with a list of keys, and a page (page.go) one of the keys after its
// cursor. Both collect their rows before they respond. The clients' scans (scan.go) send their
// rows in messages, after each of which another node can continue (resume.go).
//
// Reads are repeatable: the same timestamp returns the same rows on any node, as long as it is
// within the table's history. A long read holds that history (holds.go).
//
// The interface Node defines the little that this package needs from its node. The subpackage query
// contains the parts that need no node: requests, filters, merges and output formats.
package read
