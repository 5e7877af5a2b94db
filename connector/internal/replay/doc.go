// Package replay turns dead letters into rows, exactly once. [Replay] describes the protocol. The
// node runs [Replayer.Restore] in a goroutine; a replay runs in the goroutine of its request.
package replay
