// Package nyala is a client for Nyala's tables: gets, puts, scans, aggregates, and a Writer that stores
// each row exactly once. docs/query/go.md in Nyala's repository is its manual.
//
// Clients, tables and writers are safe for concurrent use. A context's deadline covers the entire
// call. Without one, each request has the client's Deadline.
//
// With a token or a certificate, a client uses only https. It follows no redirect, uses no proxy
// from the environment, and keeps the token out of its errors.
//
// # Types
//
// A row is a struct with the tags and methods of encoding/json, or a map. A value that does not fit
// its column is rejected before it is sent, and one that does not fit its field fails the read.
//
//	column                  field
//	integers, floats, bool  the same
//	string                  string, or []byte with its text
//	decimal                 json.Number
//	timestamp, date         time.Time or string
//	uuid                    string, [16]byte, or a type with MarshalText and UnmarshalText
//	binary                  []byte
//	json                    json.RawMessage, or any type
//	list, map, struct       a slice, a map, a struct
//	nullable                a pointer; null leaves any other field at its zero value
//
// In a map[string]any, numbers are json.Number, and times, NaN and the infinities are their text.
// Bytes are their base64.
package nyala
