// Package convert turns one Kafka record into its rows, or says why it cannot.
//
// A Converter applies one version of a connector's settings to one schema of its table. Ingestion,
// `nyala verify`, the replay of dead letters and dry runs all use it, so that they agree on each
// record. It knows nothing of owners, chunks or tablets.
//
//	record -> its size -> the format and the transforms (packages decode and transform)
//	    -> repeated deletes -> the size of the rows -> time bounds -> schema evolution -> rows
//
// The format calls back for the writer's schema (schemas.go), and for the check of a change event's
// source (mirror.go).
//
// # Outcomes
//
// Convert appends all rows of a record to the caller's builder, or none. In that case, it returns a
// Rejection:
//
//	Await is set   something is missing, such as a schema; call Await, and convert the record again
//	Outgrown       the rows exceed the limit of LimitExpansion; raise it, and convert the record again
//	Needs is set   the table must evolve first; if it cannot, the record is a dead letter
//	Truncation     the record deletes the rows of Scope
//	Skip is set    the settings leave the record out
//	any other      the record is a dead letter
//
// A record that changes its primary key also deletes the former row, which ConvertFormer appends.
//
// # Invariants
//
//   - A record is read again after a crash, and must then have the same outcome. So an outcome does
//     not depend on the time of reading, or on the memory of the node. Besides the record, it depends
//     only on the registry (schemas.go), the history of the source (mirror.go), and for a tombstone
//     the preceding record (tombstones.go). The caller must remember an unknown schema, because the
//     registry may get it later.
//   - Convert never blocks. All requests are in Rejection.Await, so that the caller can first send
//     the rows that it has.
//
// # Goroutines and locks
//
// The package has neither. A Converter, and the Await of its rejections, belong to one goroutine at a
// time. Converters may share a registry.Client and Mirrors, which are safe for concurrent use.
package convert
