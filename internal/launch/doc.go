// Package launch runs the nodes of a cluster as processes on this machine, for the demo, the
// benchmarks and the test suites. It chooses their ports and paths, starts and stops them, waits
// for them, and reports unexpected exits.
//
// The processes are those of [nyala/tools/child], and exit with this process. A node with
// [Node.Exits] has one more goroutine, which ends once its process has exited and is reported.
package launch
