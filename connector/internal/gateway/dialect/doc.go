// Package dialect splits a client's text into statements, and adapts PostgreSQL's spellings to
// DuckDB's. It works on tokens and has no parser.
//
// Safety does not depend on this package. Whatever text it returns, the engine accepts only one SELECT.
//
// The package has no goroutines and no locks.
package dialect
