// Package sqlshell runs DuckDB's shell with a cluster's live tables attached, for nyala sql. It is a
// client of the cluster. The other way to run SQL, nyala sql --listen, is package gateway.
//
// Run starts one DuckDB process, which reads the tables through a node's Iceberg catalog. It adds
// what DuckDB would not do by itself:
//
//   - Views give json columns DuckDB's JSON type, because Iceberg has only text (json.go).
//   - A statement that compares a JSON value without a cast is rejected, or gets a warning, because
//     its result would be wrong (lookups.go).
//   - A statement that fails the gateway's checks gets a warning (script.go).
//   - The macros of package utctime make groups by time faster (time.go).
//   - CSV is rewritten so that null and the empty string differ (csv.go).
//
// The statements come from a query, from a script on standard input, or from DuckDB's prompt. The
// prompt reads the terminal directly, so its statements cannot be checked, and it gets neither views
// nor macros. All other text is read with the tokenizer of package dialect, and reaches DuckDB unchanged.
//
// While DuckDB runs, Run handles SIGINT and SIGTERM. One goroutine waits for the process, and ends
// before Run returns. Another one passes a script on. If DuckDB exits early, that goroutine remains until
// standard input has another line, because such a read cannot be interrupted. The package has no locks.
package sqlshell
