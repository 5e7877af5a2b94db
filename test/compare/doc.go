// Command compare reads the same topic of an Apache Kafka with Nyala, loops into Kudu, QuestDB and
// HBase, and ClickHouse's Kafka engine, and prints one table. `make bench` runs it from the
// repository's root. It requires Linux on amd64, JDK 17 or later, mvn, and python3 with venv.
// Everything else is installed into the user's cache directory, at the versions in the pom.xml files
// and in requirements.txt.
//
// Before that, it runs YCSB against Nyala and HBase (ycsb.go), and compares gets, short scans and
// puts with Kudu's (random.go). The directory ycsb has YCSB's bindings for both systems.
//
// It also runs a dashboard's queries through the SQL gateway, in ClickHouse and in QuestDB
// (dashboard.go), and measures ingestion beside that dashboard (dashboard_ingest.go). These parts have
// the DuckDB and the ClickHouse of test/interop/engines/requirements.txt. docs/internals/benchmarks.md
// describes their method. The directory of -data has a directory for each number of rows. That has one
// for each loaded system, and a JSON file for each measurement of a peer. Nothing notices if the rows'
// generator or a peer's queries change, so delete the directory then.
//
// The systems run one at a time, each with new data directories and a new consumer group. A peer's
// clock starts when its servers run and its table exists. Nyala's starts with its processes, so it
// also pays for its startup. A run fails unless the table has one row for each event.
//
// A peer is driven by a program (KafkaToKudu.java, KafkaToQuestDB.java, KafkaToHBase.java,
// clickhouse.py) that prints four lines: "ready" with an optional version, "readable", "flushed", and
// "rows" with a count. After each of the first three it waits for a line on its standard input, so
// that this program can read the clocks.
//
// All processes are managed by nyala/tools/child, listen only on 127.0.0.1, and exit with this one.
package main
