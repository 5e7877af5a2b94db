// Package read reads tables. Reader.Rows answers a query from all tablets of a table, wherever they
// are, as of one timestamp. SQL, exports, verification and the HTTP routes for rows stand on it.
//
// # The way of a read
//
//  1. query.Bind checks the names and conditions of the request against the table's columns.
//  2. Reader.Settle chooses the timestamp and makes each tablet advance to it through its log. What
//     was acknowledged before is then in the snapshot, and no row can be added to it later. Reads
//     that wait share this step, and a time that is final already needs none.
//  3. Reader.openTablet reads each tablet from this node's replica. If this node has none, or it
//     lags, or its disk hangs, it asks the other nodes that have one.
//  4. Rows in key order come from a merge of all tablets (query.Merge). Others come tablet by
//     tablet.
//
// Between steps 2 and 3 a user's read is admitted: it takes its memory from the budget (admission.go).
//
// The same timestamp gives the same rows again, on any node, as long as the table's history goes
// back to it.
//
// The package needs little of the node that it runs on: the interface Node says what. Package
// query, below this one, has the parts that need no node: requests, conditions, merges and formats
// of rows.
package read
