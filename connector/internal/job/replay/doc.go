// Package replay turns dead letters into rows, exactly once. [Replay] describes the protocol. A
// replay is a job, which runs in the goroutine of its request.
package replay
