// Package generation keeps an offset from being mistaken for an identity.
//
// A table may use a record's offset in its primary key, or as its version. But an offset identifies a
// record only within one log. A second topic, a recreated topic, a mirror in another Kafka cluster and
// a truncated partition all use the same offsets for other records, which would then replace the
// earlier rows, or lose against them.
//
// So each log that feeds a table gets a number, its generation, and such a column stores
//
//	generation * 10^15 + offset
//
// The first log has generation 0, so a table that never meets a second log has plain offsets. A
// separate column would be easier to read. But an existing table would need a rebuild in the middle of
// a failover to get it, and a version is a single column.
//
// The catalog keeps the Logs of every table, because it cannot read the settings of connectors. Whoever
// converts a record knows them, and derives from their Use whether a generation is needed, and which.
//
// The package has no goroutines, locks or files. The catalog stores Logs as JSON, and changes them
// while it applies commands, so the methods that return new Logs are part of the data format.
package generation
