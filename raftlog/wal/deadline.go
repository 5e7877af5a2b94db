package wal

// deadline is a timeout for disk operations.

import (
	"sync"
	"time"
)

// deadlineSteps is the number of steps of a deadline.
const deadlineSteps = 8

// deadline calls a function unless it is stopped in time. It counts in steps, so that time during
// which the process or the machine is suspended does not count. After a resume only one step is
// overdue, and the disk responds before the next. With a single timer, the node would fail
// needlessly.
type deadline struct {
	step    time.Duration
	expired func()
	mu      struct {
		sync.Mutex
		timer *time.Timer
		left  int
	}
}

func newDeadline(limit time.Duration, expired func()) *deadline {
	d := &deadline{step: limit / deadlineSteps, expired: expired}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.left = deadlineSteps
	d.mu.timer = time.AfterFunc(d.step, d.check)
	return d
}

func (d *deadline) check() {
	d.mu.Lock()
	d.mu.left--
	left := d.mu.left
	if left > 0 {
		d.mu.timer.Reset(d.step)
	}
	d.mu.Unlock()
	if left == 0 {
		d.expired()
	}
}

// stop is called when the disk has responded. The function is not called afterwards, though it may
// be running.
func (d *deadline) stop() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.left = 0
	d.mu.timer.Stop()
}
