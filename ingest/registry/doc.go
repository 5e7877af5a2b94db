// Package registry fetches schemas from a Confluent-compatible schema registry.
//
// A lookup has three possible results: a schema, the registry's explicit statement that the schema
// does not exist, or a failure. Only the second makes a record a bad record. A proxy's 404, a wrong
// path or a rejected password says nothing about the schema, so the caller retries.
//
// A Client keeps no goroutines or connections between calls, so it does not need to be closed.
package registry
