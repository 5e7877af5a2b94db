// Package hdfsserver runs Apache Hadoop's HDFS for the suites that need a real one: the NameNodes, a
// DataNode and optionally a KDC in one JVM, on loopback. It needs a JDK, and mvn for the first download.
package hdfsserver
