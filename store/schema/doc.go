// Package schema defines the rows of a table: typed columns with permanent ids, the primary key,
// and the mapping from a key to its tablet (hash bucket and range partition). The value of a list,
// map or struct column is a cell, whose format is in cell.go.
//
// Everything here that maps a value to bytes or to a bucket is frozen, because a Kafka record must
// reach the same tablet under the same key for the lifetime of its table (docs/internals/exactly-once.md).
// The package's golden tests enforce this.
package schema
