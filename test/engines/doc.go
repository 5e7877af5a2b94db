// Package engines lets Iceberg engines read the live tables of three real nodes. Its tests have the
// build tag foreign: make test-foreign, make test-spark, make tpch and make bench-live.
package engines
