package raftlog

// Tracks the disk latency of voters, because an election waits for their writes, and samples that of this node.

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

	// writeRateMin is the bytes per second that a sample allows for, so that a node with much to write does
	// not seem to have a slow disk.
	writeRateMin = 32 << 20
	probeKey     = "probe" // of the identity group; it never has a value
)

// diskSpeed tracks the latency of this node's disk and of the voters' disks.
type diskSpeed struct {
	sync.Mutex
	slowUntil time.Time     // the local disk counts as slow until then; each slow write extends it
	worst     time.Duration // the slowest write within worstMemory, locally or on a voter
	worstAt   time.Time     // when it occurred

	fastest time.Duration // the fastest write since SampleDisk, if sampled is set
	sampled bool
	probing bool // the write of ProbeDisk is running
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

// SampleDisk returns how long the disk has taken for a write since the last call, or false if there was none.
// It blames the disk for as little as possible: it takes the fastest write, and subtracts the time for its bytes
// and for the wait for a CPU.
func (l *Log) SampleDisk() (took time.Duration, ok bool) {
	cpuWait, _ := l.cpuWait()
	l.disk.Lock()
	defer l.disk.Unlock()
	ok = l.disk.sampled
	l.disk.sampled = false
	return max(l.disk.fastest-cpuWait, 0), ok
}

// ProbeDisk starts a write that changes nothing, so that an idle log has a sample. It does not wait.
func (l *Log) ProbeDisk() {
	l.mu.RLock() // so that Close waits for the write
	defer l.mu.RUnlock()
	l.disk.Lock()
	defer l.disk.Unlock()
	if l.disk.probing || l.mu.closed {
		return
	}
	l.disk.probing = true
	l.wg.Go(func() {
		_ = l.wal.Group(identityGroup).Set(probeKey, nil) // a failure of the WAL stops the node
		l.disk.Lock()
		defer l.disk.Unlock()
		l.disk.probing = false
	})
}

// noteWrite is called after each WAL write.
func (l *Log) noteWrite(took time.Duration, bytes int64) {
	latency := took - time.Duration(bytes)*time.Second/writeRateMin
	l.disk.Lock()
	l.disk.noteLocked(took)
	if !l.disk.sampled || latency < l.disk.fastest {
		l.disk.fastest = latency
		l.disk.sampled = true
	}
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
