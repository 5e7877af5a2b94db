// Package verify compares a table with its source topics, record by record.
//
// It consumes the records again, and decodes them with the code of package ingest. Each record and
// each row is reduced to a fixed-size digest, which consists of hashes of its key and content.
// Digests are partitioned by key into buckets, which spill to files if there are many. Buckets are
// compared one at a time, so a table of any size is verified in bounded memory. The hashes have 128
// bits for keys and 64 for content, and use new secrets in each run, so that nobody can craft
// colliding rows.
//
// # What is checked
//
// For each key, judge computes which rows the table may contain. That is the last record for a
// source of upserts, and the first for a source of inserts. With several sources, any of their
// candidates is valid, because sources are not ordered. Records at or above CompleteBelow and below
// NothingFrom may or may not be in the table. If Kafka has deleted some of the table's records, a
// row without a record is counted as not checkable instead of as an error.
//
// With a version column, the records that lose against a higher version are left out first
// (versions.go).
//
// Bad records must be in nyala.dead_letters exactly once, with their original bytes. Records listed
// in nyala.gaps were never consumed, so they cannot account for a row. If Kafka still has such a
// record, it is reported as a difference.
//
// The partitions and their ends come from Kafka, so that the result also counts the offsets that the
// connectors have not read (unread.go).
//
// A replayed dead letter counts as a record of its replay. Its expected row is the one stored in
// nyala.replays. If an older release deleted that, it is the row that the connector produces from
// the dead letter now. If neither is available, the row is not checkable.
//
// A column that some records leave unchanged is checked separately, in a second run. A truncation
// is treated as a delete of every key, or of the rows of its source table (changes.go). Each
// directly written row allows for one difference (changes.go).
//
// Columns with a merge rule are not hashed: their totals are computed again (totals.go), without the
// records that overflowed (overflows.go). That needs all records. Without them, a second run starts from
// each row as it was at an earlier instant, and adds the records since then (total_changes.go,
// interval.go).
//
// A row whose time was below a cutoff of the table's expiry may be absent, or lack its earlier records
// (expiry.go).
//
// A record that only an older release has decoded may differ, and is counted separately
// (old_decoder.go).
//
// Data is read a second time only if there are differences. The table is then scanned again for
// their keys, and their records are fetched from Kafka, so that the report can name the record and
// the column.
//
// A run may be limited to the records and rows since a time (window.go). The result says if nothing
// was left to check (checked.go).
//
// A trace (trace.go) uses the same snapshot and decoding to explain a single record.
//
// The package has no goroutines.
package verify
