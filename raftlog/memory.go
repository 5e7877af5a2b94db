package raftlog

// Backpressure on entries from other nodes while memory is short.

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// Other nodes send rows to a leader or follower without knowing how much memory it has left. So
// while memory is short, their entries are delayed. That slows the senders, which have one entry in
// flight per tablet.
//
// The delay is bounded, because rows are released from memory by a log command, which may be queued
// after them in the same group. If no memory is freed, the limit is eventually exceeded, by one
// append per second and group. Small entries, such as those commands, are never delayed.
const (
	waitBytesMin       = 16 << 10
	waitBytesPerSecond = 512 << 10
	memoryWaitMax      = time.Second // far below the append timeout, and below the watchdog's threshold
)

// hasMemory reports whether an entry of this size from another node can proceed without delay.
func (l *Log) hasMemory(bytes int) bool {
	if l.o.AwaitMemory == nil || bytes < waitBytesMin {
		return true
	}
	ctx, cancel := context.WithCancel(l.ctx)
	cancel()
	return l.o.AwaitMemory(ctx) == nil
}

// awaitMemory waits until memory is available, the maximum delay for this size has passed, or stop
// is closed.
func (l *Log) awaitMemory(bytes int, stop <-chan struct{}) {
	if l.hasMemory(bytes) {
		return
	}
	ctx, cancel := context.WithTimeout(l.ctx, min(memoryWaitMax, time.Duration(bytes)*time.Second/waitBytesPerSecond))
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- l.o.AwaitMemory(ctx) }()
	select {
	case err := <-ended:
		if err != nil {
			l.counters.overMemory.Add(1)
		}
	case <-stop:
		cancel()
		<-ended
	}
}

// awaitMemory delays an append, and all requests after it because it blocks the pump. Heartbeats
// bypass the pump.
func (t *transport) awaitMemory(q *raft.AppendEntriesRequest) {
	bytes := 0
	for _, e := range q.Entries {
		bytes += len(e.Data)
	}
	t.log.awaitMemory(bytes, t.closed)
}
