// Package child runs subprocesses that exit with this process: the nodes of a demo, brokers, and
// processes that tests start and kill.
//
// Each child has its own process group, so a signal also reaches its descendants, and Ctrl-C
// reaches it only through this process. On Linux, the kernel kills a child when this process exits.
// Other systems do not (see Guarded).
//
// Each Process has one goroutine, which ends with it. The goroutine is locked to its thread,
// because Linux kills a child when the thread that started it exits.
package child
