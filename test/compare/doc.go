// Command compare reads the same topic of an Apache Kafka with Nyala, loops into Kudu and HBase,
// and ClickHouse's Kafka engine, and prints one table. `make compare` runs it from the repository's
// root. It requires Linux on amd64, JDK 17 or later, mvn, and python3 with venv. Everything else is
// installed into the user's cache directory, at the versions in pom.xml and requirements.txt.
//
// Before that, it runs YCSB against Nyala and HBase (ycsb.go), and compares gets, short scans and
// puts with Kudu's (random.go). The directory ycsb has YCSB's bindings for both systems. It also
// runs a dashboard's queries through the SQL gateway and in ClickHouse (dashboard.go). That part needs
// only Python, and has the versions of test/interop/engines/requirements.txt.
//
// The systems run one at a time, each with new data directories and a new consumer group. A peer's
// clock starts when its servers run and its table exists. Nyala's starts with its processes, so it
// also pays for its startup. A run fails unless the table has one row for each event.
//
// A peer is driven by a program (KafkaToKudu.java, KafkaToHBase.java, clickhouse.py) that prints four
// lines: "ready" with its version, "readable", "flushed", and "rows" with a count. After each of the
// first three it waits for a line on its standard input, so that this program can read the clocks.
//
// All processes are managed by nyala/tools/child, listen only on 127.0.0.1, and exit with this one.
package main
