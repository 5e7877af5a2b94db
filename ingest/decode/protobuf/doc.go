// Package protobuf decodes records that are Protobuf messages. It uses protocompile to parse
// schemas, but decodes the wire format itself, because the library's dynamic messages allocate for
// every field.
//
// A schema is compiled once per id (source.go, message.go). A message type is bound to the table's
// columns when a record first uses it (binding.go). A message is then decoded in two passes,
// because a later field may replace or extend an earlier one. The first pass records the position
// of each field (scan.go). The second appends the values to columns (decoder.go, cell.go) or
// encodes them as JSON (jsontext.go). A message whose fields are in order needs only one pass
// (run.go).
//
// # Unset fields
//
// A field without presence, that is, a plain proto3 field, has its zero value. A proto2 field has
// its declared default. Repeated fields and maps are empty. Any other field is absent, and so are
// all fields nested in it.
//
// # Validation
//
// An unmapped field only needs an unambiguous end. If a field's wire type differs from the schema,
// the record is a bad record, whereas the library would skip the field. The schema is the writer's
// own, so the record must be of another message type, and would otherwise become a row of zeros.
//
// The package has no goroutines and reads no files.
package protobuf
