// Package engine runs the statements of the SQL gateway in child processes of DuckDB's command line. Linking
// DuckDB would end the static build, and one crash would end all connections.
//
// # Confinement
//
//  1. No text of a client reaches DuckDB's shell, which has commands such as .system. A statement is
//     hex-encoded inside query(), which accepts only one SELECT (engine.go), or inside the function
//     that only parses it (parse.go).
//  2. DuckDB's settings allow only the cluster's catalog and bucket and the engine's own output, and are then
//     locked, except for the time zone (confine.go).
//  3. Those settings still let a URL name another S3 server. So all requests go to a relay.Proxy.
//  4. Some table functions change settings despite the lock, and setseed fixes the random numbers.
//     Their engine is not used again (engine.go).
//  5. DuckDB does not count all its memory, so on Linux the process's size is watched too (lease.go).
//
// Pool.CheckConfinement tries the first three when the gateway starts.
//
// # Output
//
// Each script ends by printing a random marker. Before the marker, there are rows and errors. A row
// is CSV in which a comma precedes each value, and null is an empty value without quotes. An error
// is a line with a JSON object. Any other line, or a missing marker, fails the statement and ends
// the engine.
//
// # Goroutines and locks
//
// A shell has one goroutine that waits for its process, and one while it writes a script. Its close waits for
// both. A Lease has one that watches its context and its memory, and Release waits for it. The caller owns
// Pool.Run. The only lock is the Pool's.
package engine
