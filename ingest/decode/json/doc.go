// Package json decodes records that are JSON objects. This package locates the values, and package
// decode converts them to column types.
//
// # Accepted records
//
// A record is one JSON object in valid UTF-8, nested at most 512 levels deep. Values that map to a
// column are fully validated against the JSON grammar. Unpaired surrogates are rejected, whereas
// encoding/json would substitute U+FFFD. An unmapped field only needs an unambiguous end, so NaN,
// an unpaired surrogate, \x22 or None in such a field does not cause the record to be rejected.
//
// The object may be surrounded by whitespace, preceded by a byte-order mark or a schema registry's
// prefix, and followed by zero bytes. It may also be encoded inside a JSON string. A record is
// rejected as an envelope if it has no mapped field, but has either schema and payload, or before,
// after and op. It would otherwise become a row of nulls.
//
// An object or array is read as a single value where common libraries encode values that way:
// MongoDB's {"$date": ..}, {"$numberLong": ..} and similar, {"seconds": .., "nanos": ..}, and
// [2006,1,2].
//
// For duplicate keys, the last value replaces earlier ones entirely: {"u":{"a":1},"u":{"b":2}} has
// no u.a. A path such as user.id descends into objects, including objects encoded in a string, and
// [] counts as an empty object. In a path, a dot within a name is escaped with a backslash. A
// column without a path matches its own name literally, including any dots.
//
// # Deletes
//
// With Options.Changes, a tombstone deletes the row identified by its key. The key is an object
// with the primary key columns. For a single-column primary key it may also be the value itself, as
// JSON or bare text. Kafka Connect's envelope is unwrapped in keys. A value whose field __deleted
// is true deletes the row identified by its primary key columns.
//
// Defaults are never substituted for missing parts of the key, and a key that is a binary number or
// a printed Struct is rejected. Either would delete the wrong row.
package json
