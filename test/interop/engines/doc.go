// Package engines tests that Iceberg engines can read the live tables of three real nodes and their
// scheduled exports, also with nested columns, that `nyala load` agrees with pyarrow and aggregates
// with DuckDB, and that the set-ups of docs/query/dashboards.md, jdbc.md and dbt.md work. Its tests
// have the build tag external, and are run by make test-foreign, test-dashboards, test-dbt, test-spark,
// test-trino, test-lake-readers, tpch, bench-live, bench-engines, bench-lake and bench-aggregate.
package engines
