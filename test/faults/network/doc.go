// Package network tests node processes and Apache Kafka on a network that fails. Run it with
// make suite NAME=network. It needs root on Linux, ip, mkfs.ext4, util-linux, a JDK and mvn.
//
// It does not modify the machine. The test runs itself again in new network and mount namespaces,
// without a route to the outside (main_test.go). That is the hub, which has the brokers, the clients
// and the name servers. Each node has a network namespace of its own, and all packets pass through
// the test (fabric_test.go), where a fault is a function of a packet (faults_test.go).
//
// Each scenario (scenarios_test.go) has its own cluster, subnet and topic, so several run at once.
// It injects a fault under load, and checks what clients and operators see while the fault lasts
// (checks_test.go). After the repair, the cluster must become healthy, no get may have been stale,
// and each node must return exactly the acknowledged puts and the topic's records (load_test.go).
package network
