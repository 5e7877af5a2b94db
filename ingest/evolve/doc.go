// Package evolve says what a table must become to take all fields of a record.
//
// A field that no column takes becomes a nullable column. A column of int32 or float32 that is not
// in the primary key widens if its field has 64 bits. Nothing else changes.
//
// The answer depends on the fields and the settings version alone. So no owner decides about such a
// record under that version, and the next version begins at or before it (docs/exactly-once.md).
// For the same reason the limits here must never change without new rules of the decoder.
//
// It owns no goroutine and does no I/O.
package evolve
