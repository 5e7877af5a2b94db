// Package hdfs tests destinations in a real HDFS: with one NameNode, and with two that require Kerberos
// and TLS. Its tests have the build tag external, and make suite NAME=hdfs runs them.
//
// The suite needs a JDK and mvn.
package hdfs
