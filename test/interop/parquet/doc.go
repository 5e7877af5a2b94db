// Package parquet exports the README's table from a running node, and opens the directory with
// common engines. DuckDB, pyarrow, pandas, Polars and Spark must all see the same rows with the
// same times. Its tests have the build tag external, and are run by make suite NAME=foreign.
//
// The tests named OldSpark read a table of every type with Spark 3.3, with Hive 2.3's reader, and with
// Spark 3.5 and Iceberg 1.10. They are run by make suite NAME=old-readers.
//
// The suite needs a JDK, mvn, and python3 with venv.
package parquet
