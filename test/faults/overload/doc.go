// Package overload tests a node under more load than it can handle. Its memory must stay within
// node.memory, it must reject nothing, and every record must be in its table exactly once when the
// load ends. Run it with make suite NAME=overload, on Linux.
//
// The tests run their own binary as subprocesses: one for the Kafka cluster and its producers, and
// one for each node. Memory is measured by the kernel (VmHWM), because the garbage collector's
// statistics omit its own overhead. A slow disk is simulated in the node's process by a
// rate-limited file system.
package overload
