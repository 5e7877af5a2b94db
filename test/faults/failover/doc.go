// Package failover has only tests. They run a node beside Apache Kafka while that fails over to a
// MirrorMaker copy, fails back, and loses records in an unclean leader election. An operator's part is
// played by running the commands that the status prints.
//
// They need the build tag external, a JDK and mvn: make suite NAME=failover.
package failover
