// Package avro decodes records in Avro's binary encoding into rows.
//
// github.com/twmb/avro parses and validates the writer's schema. A [Plan] binds it to the table's
// columns, once per schema id. A record is then decoded in one pass, in which each value is
// appended to its column or skipped. BenchmarkEvent compares this with the library's own decoder.
//
// There is no reader's schema: fields map to columns by name, as in JSON, and also by their
// aliases.
//
// # Bounds
//
// Records are untrusted input, so nothing is allocated based on a length that a record claims.
//
//   - Zero-length values, such as nulls and records of nulls, are skipped in one step, however many
//     there are. Every other value consumes at least one byte of the record.
//   - Records, arrays and maps are nested at most decode.DepthMax levels deep.
//   - The text for json columns is limited to ten times the record's size plus 1 MiB. Field names
//     come from the schema, so a few bytes could otherwise expand to any amount of text.
package avro
