// Package pgvalue converts values between DuckDB and PostgreSQL's protocol: the columns of a result to the text
// or binary format, and parameters to literals.
//
// The package has no goroutines and no locks.
package pgvalue
