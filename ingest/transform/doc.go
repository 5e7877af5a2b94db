// Package transform applies a connector's transforms around the decoding of a record, for any
// format. The steps are, in order:
//
//  1. A CloudEvent is unwrapped.
//  2. The format decodes the row, skipping the columns of dropped fields.
//  3. Dropped fields are removed from json columns.
//  4. The filter is evaluated. The times that it tests are rounded only after that.
//  5. The columns with merge: count are filled.
//  6. Columns are hashed, and their fields are hidden in all other columns.
//
// Constant columns are handled by package decode, along with the other added columns.
//
// # Filters and change streams
//
// A row that does not match the filter is skipped. In a change stream it becomes a delete instead,
// because the table may contain an older version that did match. A delete has only its key, so it
// always passes the filter. Both are skipped only if the filter uses nothing but the primary key,
// because such a row can never have matched.
//
// All Debezium events of a source table that can never match are skipped too, whatever their
// operation (origin.go).
//
// Filters are mostly used on topics with several event types, and the other types rarely fit the
// table. A bad record is therefore decoded again, for the filter's columns only. If it does not
// match the filter, it is not a dead letter. That decoding accepts null in a required column if the
// condition tests the column for null.
//
// A record's outcome is a pure function of the record and the settings. A Decoder is not safe for
// concurrent use.
package transform
