// Package pgcatalog writes the SQL that gives a DuckDB engine PostgreSQL's catalog, so that clients can
// list tables, columns and primary keys.
//
// Every relation of PostgreSQL 15's pg_catalog and information_schema exists with all its columns, so
// that a new client does not fail on a missing one. Most are empty. relations.txt lists them, and
// postgres.sql has the built-in types with their functions. TestCatalogIsPostgreSQLs in
// test/interop/postgres generates both files from a real server.
//
// An engine runs Setup once, Load whenever the tables have changed, and Session before each catalog
// statement. All that belongs to a connection is in the one variable that Session sets and Reset removes.
//
// The objects are in three schemas of the database memory:
//
//	pg              pg_catalog; on the search path of catalog statements only
//	pg_information  information_schema, a name that DuckDB reserves
//	pg_private      what the others are built from; never on the search path, so it hides no table
//
// The package has no goroutines and no locks.
package pgcatalog
