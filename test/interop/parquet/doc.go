// Package parquet exports the README's table from a running node, and opens the directory with
// common engines. DuckDB, pyarrow, pandas, Polars and Spark must all see the same rows with the
// same times. Its tests have the build tag foreign, and are run by make test-foreign.
package parquet
