// Package catalogtest is a mock of an Iceberg REST catalog, for quick tests.
//
// It behaves as Apache Iceberg's own catalog 1.10 does in front of a Hive Metastore. It keeps only the
// name of each table's metadata file, reads that file for every request, writes a new file for each
// commit, assigns the ids of schemas and specs, and deletes the file of a registration that fails.
// make suite NAME=catalogs keeps it honest: it runs the tests of package icebergcatalog against the real
// catalog too.
package catalogtest
