// Package nemesis does to a cluster of real processes what machines, networks and operators do, while
// records come in. It also carries out docs/runbooks.md. Both need the build tag nemesis.
//
// It changes nothing of the machine. The test binary is also the node: it runs package connector with a
// disk and a clock that go wrong as a file says (machine_test.go). Each node has a network namespace
// (hosts_linux_test.go). Without the right to make these, nodes dial through a proxy (proxy_test.go).
//
// One goroutine plays the faults (faults_test.go) and owns the processes (trial_test.go). Clients
// write and read beside it (clients_test.go). oracles_test.go has what must hold of their answers,
// and end_test.go asks for it.
package nemesis
