// Package debezium tests the built binary against real programs: PostgreSQL, Debezium's connector
// in Kafka Connect, Apache Kafka, Apicurio Registry, and Confluent's serializers for Python.
//
// `make test-debezium` runs the tests, which have the build tag debezium. They need PostgreSQL's
// server, a JDK of 17 or later, mvn, and python3 with venv. They fetch the rest once, into the
// user's cache folder. All servers listen on free ports of the loopback interface, and are children
// (nyala/tools/child) that end with the test.
package debezium
