package raftlog

// Tracks the disk latency of voters, because an election waits for their writes.

import (
	"sync"
	"time"

	"nyala/internal/wait"
)

const (
	slowMemory   = 10 * time.Second // how long a disk counts as slow after its last slow write
	worstMemory  = 30 * time.Second // how long the slowest write is remembered
	electTimeMax = time.Minute      // maximum election timeout

	// electWrites times the slowest write is how long a candidate waits for votes. An election
	// takes three writes on the candidate and then three on a voter, and each may queue after
	// another write.
	electWrites = 12
)

// diskSpeed tracks the latency of this node's disk and of the voters' disks.
type diskSpeed struct {
	sync.Mutex
	slowUntil time.Time     // the local disk counts as slow until then; each slow write extends it
	worst     time.Duration // the slowest write within worstMemory, locally or on a voter
	worstAt   time.Time     // when it occurred
}

func (d *diskSpeed) noteLocked(took time.Duration) {
	if took >= d.worst || time.Since(d.worstAt) > worstMemory {
		d.worst, d.worstAt = took, time.Now()
	}
}

func (d *diskSpeed) worstLocked() time.Duration {
	if time.Since(d.worstAt) > worstMemory {
		return 0
	}
	return d.worst
}

// Slow reports whether this node's disk is too slow for it to lead.
func (l *Log) Slow() bool {
	l.disk.Lock()
	defer l.disk.Unlock()
	return time.Now().Before(l.disk.slowUntil)
}

// SlowestWrite returns the duration of the slowest write in the last 30 seconds, locally or on a
// voter. A proposal may take several such writes.
func (l *Log) SlowestWrite() time.Duration {
	l.disk.Lock()
	defer l.disk.Unlock()
	return l.disk.worstLocked()
}

// noteWrite is called after each WAL write.
func (l *Log) noteWrite(took time.Duration, bytes int64) {
	l.disk.Lock()
	l.disk.noteLocked(took)
	if took >= l.o.SlowWrite {
		l.disk.slowUntil = time.Now().Add(slowMemory)
	}
	l.disk.Unlock()
	if l.o.OnSync != nil {
		l.o.OnSync(took, bytes)
	}
}

// noteHangingWrite is called when a WAL write is still running after SlowWrite. Once per write is
// enough: if it hangs for longer than slowMemory, the WAL's own timeout has stopped the node.
func (l *Log) noteHangingWrite() {
	l.disk.Lock()
	l.disk.slowUntil = time.Now().Add(slowMemory)
	l.disk.Unlock()
	wait.Signal(l.diskHangs)
}

// noteVote records a voter's response time, which covers three writes.
func (l *Log) noteVote(took time.Duration) {
	l.disk.Lock()
	defer l.disk.Unlock()
	l.disk.noteLocked(took / 3)
}

// electionTimeout is how long a candidate waits for votes. If it started a new election before slow
// disks had persisted the votes, no leader would ever be elected.
func (l *Log) electionTimeout() time.Duration {
	t := l.o.Timings.Heartbeat
	if w := l.SlowestWrite(); w > t/(2*electWrites) {
		t = min(t+electWrites*w, electTimeMax)
	}
	return t
}

// turnTime is how long a voter waits for its predecessor in the campaign order: a quarter of the
// heartbeat timeout, plus the time that slow disks add to an election.
func (l *Log) turnTime() time.Duration {
	return l.o.Timings.Heartbeat/4 + l.electionTimeout() - l.o.Timings.Heartbeat
}
