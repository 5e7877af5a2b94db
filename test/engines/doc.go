// Package engines tests that Iceberg engines can read the live tables of three real nodes and their
// scheduled exports, and that `nyala load` agrees with pyarrow. Its tests have the build tag
// foreign, and are run by make test-foreign, test-spark, test-trino, tpch and bench-live.
package engines
