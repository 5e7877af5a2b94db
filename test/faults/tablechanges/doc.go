// Package tablechanges tests changes of a running cluster with real programs: Apache Kafka, three
// node processes that are killed under load, and one DuckDB session that reads the live table and
// its scheduled export. After each change, all readers must return the model's rows.
//
// Run it with `make suite NAME=online`.
//
// The suite needs a JDK, mvn, and python3 with venv.
package tablechanges
