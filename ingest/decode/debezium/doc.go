// Package debezium decodes Debezium's change events, in JSON and in Avro.
//
// A record's shape says what it is, so all forms can be in one topic:
//
//	envelope   op, with before, after or source as a record. c, r and u upsert after, d deletes the
//	           row of before, t truncates the table, and m is no row
//	notice     a heartbeat, the border of a transaction, or a change of a schema: no row
//	flattened  any other record is the row itself, as ExtractNewRecordState leaves it. It is deleted
//	           if __deleted is true or __op is d
//	tombstone  a record without a value deletes the row of its key
//
// Inserts are upserts, because Debezium sends events again after a crash, and whole snapshots too.
//
// A record has one row, with one exception: an update whose before has another primary key also
// deletes the row of that key (before.go). A topic may have several source tables, which the columns
// of origin.go tell apart. With batch.Insert and edition 2 the table is a history: each event is a row.
//
// event.go has what an event does, for both encodings. An encoding finds the parts of a record and
// reads them into columns. Its caches of schemas never change what becomes of a record.
//
// A decoder belongs to one worker. It owns no goroutine and does no I/O.
package debezium
