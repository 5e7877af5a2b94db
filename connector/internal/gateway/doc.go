// Package gateway serves the tables over PostgreSQL's protocol, read-only: nyala sql --listen. It is a client of the
// cluster in a process of its own. It stores nothing, and has no token of its own.
//
// # The path of a statement
//
//  1. A session receives it (session.go, messages.go). SET, SHOW, BEGIN and the like only concern the session
//     (command.go, settings.go, transaction.go). COPY, DECLARE and EXPLAIN wrap a query, and only change what is
//     sent for it (wrapping.go).
//  2. If package fastpath recognizes a query, a node returns its rows or groups (fast.go, fetched.go). Those
//     are the result, or the table of a brief query for DuckDB. After any failure, the next steps run the query.
//  3. A node checks the session's token again, and the query waits for an engine, which is a DuckDB
//     process (cursor.go).
//  4. Package dialect adapts the text by the types that the engine describes (query.go). The engine runs the result in
//     the same transaction, and reads the live Iceberg tables through package relay.
//  5. The rows are moved to a spool as fast as they come, which frees the engine (result.go).
//  6. They are converted by package pgvalue, and sent as fast as the client reads (portal.go). Only the engine's
//     confirmation leads to CommandComplete, so a result that was cut short always ends with an error.
//
// # Goroutines and locks
//
// Server.Serve owns a goroutine for each session, the probes of the nodes, the expiry of engines and the HTTP server.
// A session owns one that reads from its client (input.go), and a cursor one that reads from its engine. A cursor is
// released by its session, or by a callback of its context if that ends first. The cursor's lock orders these two, and
// is held while the session uses the engine. No other lock of this package is nested or held across I/O.
package gateway
