// Package nemesis injects machine, network and operator faults into a cluster of real processes
// during ingestion. It also executes the procedures in docs/operate. The suites nemesis and
// long-nemesis run them, with ip, unshare and nsenter.
//
// It does not modify the host. The test binary doubles as the node: it runs package connector with
// a disk and a clock whose faults are controlled by a file (machine_test.go). Each node has a
// network namespace (hosts_linux_test.go). Without the privilege to create namespaces, nodes
// connect through a proxy (proxy_test.go), which -nemesis.proxy also forces. Unsynced writes are not
// discarded; the simulation covers that.
//
// One goroutine injects the faults (faults_test.go) and owns the processes (trial_test.go). Clients
// write and read concurrently (clients_test.go, counters_test.go). oracles_test.go defines the
// invariants on their results, and end_test.go checks them.
package nemesis
