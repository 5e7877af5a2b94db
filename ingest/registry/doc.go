// Package registry reads schemas from a schema registry that has Confluent's API.
//
// An answer is a schema, the registry's own word that it has no such schema, or a failure. Only the
// second makes a bad record. A proxy's 404, a wrong path or a refused password say nothing about the
// schema, so the caller tries again.
//
// A Client keeps no goroutine and no connection between calls, so it is not closed.
package registry
