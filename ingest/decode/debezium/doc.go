// Package debezium decodes Debezium's change events, in JSON and Avro.
//
// Each record is classified by its shape, so a topic may mix all of these forms:
//
//	envelope   has op, and before, after or source as a record. c, r and u upsert after, d deletes
//	           the row in before, t truncates the table, and m produces no row
//	notice     a heartbeat, a transaction boundary or a schema change; produces no row
//	flattened  any other record is the row itself, as produced by ExtractNewRecordState. It is a
//	           delete if __deleted is true or __op is d
//	tombstone  a record without a value; deletes the row with its key
//
// Inserts are applied as upserts, because Debezium redelivers events, and even entire snapshots,
// after a crash.
//
// A record produces one row, with one exception: an update whose before has a different primary key
// also deletes the row with that key (before.go). A topic may contain several source tables, which
// are distinguished by the columns described in origin.go. With batch.Insert, the table is a change
// history in which each event is a row.
//
// A row may be JSON in a string, as from MongoDB and the outbox router (documents.go). In a
// CloudEvent, op and source are attributes (attributes.go).
//
// event.go implements the semantics of events for both encodings. An encoding locates the parts of
// a record and decodes them into columns. Its schema caches never affect a record's outcome.
//
// A decoder belongs to one worker. It has no goroutines and does no I/O.
package debezium
