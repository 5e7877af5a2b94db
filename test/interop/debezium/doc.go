// Package debezium tests the built binary against real systems: PostgreSQL, MySQL, MongoDB, their
// Debezium connectors in Kafka Connect, Apache Kafka, Apicurio Registry, and Confluent's Python
// serializers.
//
// The tests have the build tag external, and are run by `make suite NAME=debezium`. They require the
// PostgreSQL server, JDK 17 or later, mvn, micromamba, and python3 with venv. Everything else is
// downloaded once into the user's cache directory. All servers listen on free loopback ports, and
// are subprocesses (nyala/tools/child) that exit with the test.
//
// `make suite NAME=envelopes` does the same with Maxwell and MongoDB's own connector. It requires the
// MariaDB server instead of PostgreSQL's.
package debezium
