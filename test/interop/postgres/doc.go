// Package postgres tests the SQL gateway with real DuckDB, real clients of PostgreSQL, and a real PostgreSQL to compare
// with. Run it with make test-sql. The tests of guards aim only at files and servers that they have created.
package postgres
