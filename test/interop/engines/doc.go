// Package engines tests that Iceberg engines can read the live tables of three real nodes and their
// scheduled exports, also with nested columns, that `nyala load` agrees with pyarrow and aggregates
// with DuckDB, and that the set-ups of docs/query/dashboards.md, jdbc.md and dbt.md work. .ci/suite
// and .ci/bench divide its tests among several suites, such as foreign, dashboards and spark. They need
// python3 with venv, and some also a JDK, mvn and micromamba.
package engines
