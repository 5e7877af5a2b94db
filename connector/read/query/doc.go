// Package query contains the parts of a read that do not depend on a node: requests and their
// filters, the merge of sorted streams, output formats, and the row stream between nodes. Package
// read combines them.
package query
