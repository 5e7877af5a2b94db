// Package kafka provides tests with a real Apache Kafka: a single process in KRaft mode that
// listens on free local ports.
//
// On first use, Start downloads Kafka with mvn, as specified in pom.xml; this also requires JDK 17
// or later. It then formats a directory and waits until the broker responds. Kill and Restart
// inject broker failures. Producer writes transactions, aborts some of them, and records the hash
// of every committed event by partition and offset. Tests compare tables with this record. To run a
// broker manually, use `go run ./test/kafka/serve`.
//
// A Broker's process is managed by nyala/tools/child, and Stop, Kill and Close wait for it to exit.
// On Linux it also exits with this process, however this process ends.
package kafka
