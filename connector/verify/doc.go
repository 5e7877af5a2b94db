// Package verify compares a table with the topics that it was read from, record by record.
//
// It reads the records again and decides on them with the code of ingest. Each record, and each row
// of the table, becomes a digest of fixed size: hashes of its key and of its content. Digests are
// grouped by key into buckets, in files if there are many. So a table of any size is compared in
// bounded memory, one bucket after the other. The hashes have new secrets in each run, 128 bits for
// keys and 64 for content: nobody can prepare rows that look equal.
//
// # What is judged
//
// For each key, judge works out which rows the table may have. Of a source of upserts that is the
// last record, of a source of inserts the first. With several sources it may be any of those, since
// nothing orders them. Records from CompleteBelow on and below NothingFrom may be in the table or
// not. If Kafka has deleted records of the table, a row without a record is not an error: it counts
// as not checkable.
//
// Records that are no rows must be in nyala.dead_letters, once and with their own bytes. Records
// that nyala.gaps names were never read, so they explain no row. If Kafka still has one of them,
// that is a difference.
//
// A dead letter that was replayed is a record of its replay. Its row is the one that nyala.replays
// has for it. If an older release removed that, it is the row that the connector makes of the
// letter today. If neither is known, the row is not checkable.
//
// A column that some records keep is judged by itself, in a second run. A truncation is a delete of
// every key, or of the rows of its source table (scopes.go).
// Each row that was written by hand excuses one difference (changes.go).
//
// Only differences cost a second reading. The table is scanned once more for their keys, and Kafka
// is asked for their records, to name the record and the column.
//
// The package has no goroutines.
package verify
