// Package engines lets Iceberg engines read the live tables of three real nodes. Its tests have the
// build tag foreign: make test-foreign, test-spark, test-trino, tpch and bench-live.
package engines
