// Package protobuf decodes records that are Protobuf messages. protocompile reads the schema. The
// wire format is read here, because the library's dynamic messages allocate for every field.
//
// A schema is compiled once for its id (source.go, message.go), and a message of it is bound to the
// table's columns when the first record names it (binding.go). A message is then read in two steps.
// The first notes where each field stands (scan.go). The second gives the values to columns
// (decoder.go, cell.go) or writes them as JSON (jsontext.go). It takes two, because a later field
// may replace or extend an earlier one. A value whose fields are in order needs only one (run.go).
//
// # Values that are not written
//
// A field without presence, which is a plain field of proto3, has its zero. A field of proto2 has
// the default that it declares. A repeated field and a map are empty. Any other field is absent, as
// are all fields below it.
//
// # What is checked
//
// Of a field that no column takes only the end must be certain. A field of the schema with another
// wire type makes a bad record, where the library would skip it: the schema is the writer's own, so
// the record is of another message, and would become a row of zeros.
//
// The package owns no goroutine and reads no file.
package protobuf
