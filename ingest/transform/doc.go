// Package transform does what a connector's settings ask for around the decoding of a record, in
// any format. The steps are, in this order:
//
//  1. A CloudEvent is opened.
//  2. The format fills the row. Columns of dropped fields are not read.
//  3. Dropped fields are cut out of json columns.
//  4. The condition is tested.
//  5. Columns are hashed.
//
// Constant columns are among the added ones of package decode.
//
// # Conditions and changes
//
// A row that does not fit the condition is left out. In a stream of changes it becomes a deletion
// instead, because the table may have an older version that did fit. A deletion has only its key, so
// it always passes. Both are left out only if the condition needs nothing but the primary key: such
// a row has never fitted.
//
// Debezium's events of a source table that can never fit are left out too, whatever they do
// (origin.go).
//
// Topics with several kinds of events are the usual reason for a condition, and the other kinds
// seldom fit the table. So a bad record is read again, for the condition's columns alone. If it does
// not fit the condition, it is no dead letter.
//
// What becomes of a record is a function of the record and the settings alone. A Decoder belongs to
// one goroutine.
package transform
