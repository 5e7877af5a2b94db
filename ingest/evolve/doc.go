// Package evolve computes the schema change that a table needs to store all fields of a record.
//
// A field that maps to no column becomes a nullable column. An int32 or float32 column outside the
// primary key is widened if its field has 64 bits. A smaller integer or a decimal is widened if a
// value does not fit it. An Avro float that does not fit an integer column adds a float64 column.
// The fields of a struct are added and widened likewise. Nothing else changes, and a dropped column
// or field never returns.
//
// The result depends only on the fields and the settings version. No owner can therefore decide
// such a record under that version, and the next version starts at or before it
// (docs/internals/exactly-once.md). For the same reason, changing the limits in this package changes
// the outcomes of records, like a change of the decoder.
//
// The package has no goroutines and does no I/O.
package evolve
