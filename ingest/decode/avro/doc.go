// Package avro decodes records in Avro's binary encoding into rows.
//
// github.com/twmb/avro parses and checks a writer's schema. A [Plan] binds it to the table's columns,
// once for each schema id. A record is then read from front to back, and each value is appended to
// its column or skipped. There is no reader's schema: fields find their columns by name, as in JSON.
// In edition 2 they also answer to their aliases.
// BenchmarkEvent compares that with the library's own decoding.
//
// # Bounds
//
// A record is not trusted, and nothing is allocated for a length that it claims.
//
//   - Values of no bytes, such as nulls and records of them, are skipped in one step, however many
//     there are. Every other value takes at least a byte of the record.
//   - Records, arrays and maps are nested at most decode.DepthMax deep.
//   - The text for json columns has at most ten times the bytes of the record, and 1 MiB more.
//     Names of fields are in the schema, so a few bytes can stand for any amount of text.
package avro
