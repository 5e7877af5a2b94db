package raftlog

// Measures how long this process's goroutines wait for a CPU.

import (
	"sync"
	"time"
)

const (
	starvedFrom = 125 * time.Millisecond // a node whose goroutines wait this long is starved
	cpuWaitMax  = 2 * time.Second        // bounds the effect on timeouts, as of a process that was suspended
	cpuMemory   = 30 * time.Second       // how long a wait has an effect
	// A heartbeat waits for the sender's CPU twice, and for the receiver's once.
	waitsPerHeartbeat = 3
)

// runQueue tracks how long a runnable goroutine waits for a CPU.
//
// A goroutine that returns from the disk or the network joins the scheduler's global queue. When that
// is long, fast disks seem slow and live nodes seem silent. Elections and transfers would lengthen
// it further. So a starved node allows for longer silence, and a leader with a slow disk does not
// transfer to it. A node that is starved alone still loses its leaderships to the others.
//
// A late timer does not reveal the wait, because its goroutine skips that queue. Yielding joins it.
type runQueue struct {
	sync.Mutex
	probing      time.Time     // start of the running probe; zero if there is none
	starvedUntil time.Time     // each wait of starvedFrom extends it
	worst        time.Duration // the longest recent wait
	worstAt      time.Time     // when it ended
}

// decayedLocked returns what is left of the longest wait. If that expired at once, the shorter
// waits since then would be forgotten with it.
func (q *runQueue) decayedLocked() time.Duration {
	return time.Duration(float64(q.worst) * max(0, 1-time.Since(q.worstAt).Seconds()/cpuMemory.Seconds()))
}

// probeCPU starts a measurement, unless one is running. Log.Close waits for it.
func (l *Log) probeCPU() {
	q := &l.runQueue
	q.Lock()
	defer q.Unlock()
	if !q.probing.IsZero() {
		return
	}
	q.probing = time.Now()
	l.wg.Go(func() {
		l.o.Yield()
		q.Lock()
		defer q.Unlock()
		now := time.Now()
		wait := min(now.Sub(q.probing), cpuWaitMax)
		if wait >= q.decayedLocked() {
			q.worst, q.worstAt = wait, now
		}
		if wait >= starvedFrom {
			q.starvedUntil = now.Add(cpuMemory)
		}
		q.probing = time.Time{}
	})
}

// cpuWait returns the longest recent wait for a CPU, including one that has not ended, and reports
// whether the node is starved.
func (l *Log) cpuWait() (wait time.Duration, starved bool) {
	q := &l.runQueue
	q.Lock()
	defer q.Unlock()
	wait = q.decayedLocked()
	if !q.probing.IsZero() {
		wait = max(wait, min(time.Since(q.probing), cpuWaitMax))
	}
	return wait, wait >= starvedFrom || time.Now().Before(q.starvedUntil)
}

// Starved reports whether this node's goroutines have recently waited long for a CPU. Its disk may
// then count as slow although it is not.
func (l *Log) Starved() bool {
	_, starved := l.cpuWait()
	return starved
}
