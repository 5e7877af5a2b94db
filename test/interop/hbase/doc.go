// Package hbase follows docs/sources/hbase.md with HBase, Apache Kafka and three nodes that are killed, and
// compares the table with a Scan of HBase. A service in Java must give the same answers on both.
// The test has the build tag external, and is run by make suite NAME=hbase.
//
// With -proxy, the test compiles and runs the Kafka proxy of a checkout of apache/hbase-connectors
// (tag rel/1.0.1), because its jar could not be fetched from Maven Central. Without the flag, the
// replication endpoint in Feed.java writes the same records.
//
// The suite needs curl, a JDK, mvn, and python3 with venv.
package hbase
