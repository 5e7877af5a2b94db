package progress

// Meter, which counts the work of a job's current step.

import (
	"sync"
	"time"

	"nyala/connector/api"
)

const (
	rateWindow = time.Minute      // the rate is that of the last one to two windows
	rateLeast  = 2 * time.Second  // a shorter measurement gives no estimate
	stallLeast = 10 * time.Second // a pause is a stall if it exceeds both this and the time left
)

// Meter is the progress of a job's current step. The zero value has no step. It is safe for
// concurrent use.
type Meter struct {
	mu struct {
		sync.Mutex
		step         string
		count        api.Progress // without a unit if the step is not counted
		older, newer sample
		moved        time.Time // when count last grew
	}
}

type sample struct {
	at   time.Time
	done int64
}

// Step starts a step whose work is not counted. The name must not quote rows.
func (m *Meter) Step(name string) { m.Resume(name, 0, 0, "") }

// Begin starts a step with a total, which is 0 if it is unknown. The unit is a plural noun.
func (m *Meter) Begin(name string, total int64, unit string) { m.Resume(name, 0, total, unit) }

// Resume is Begin for a step of which an earlier attempt has done a part.
func (m *Meter) Resume(name string, done, total int64, unit string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.step, m.mu.count = name, api.Progress{Done: done, Total: total, Unit: unit}
	m.mu.newer = sample{time.Now(), done}
	m.mu.older = m.mu.newer
}

// Add counts finished work.
func (m *Meter) Add(n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.setLocked(m.mu.count.Done + n)
}

// Set is Add for a caller that has the sum.
func (m *Meter) Set(done int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.setLocked(done)
}

// Skip counts work that turned out to be done already, and so says nothing about the rate.
func (m *Meter) Skip(n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.count.Done += n
	m.mu.older.done += n
	m.mu.newer.done += n
}

func (m *Meter) setLocked(done int64) {
	if done <= m.mu.count.Done {
		return
	}
	m.mu.count.Done, m.mu.moved = done, time.Now()
	if m.mu.moved.Sub(m.mu.newer.at) >= rateWindow {
		m.mu.older, m.mu.newer = m.mu.newer, sample{m.mu.moved, done}
	}
}

// Current returns the name of the current step, or "".
func (m *Meter) Current() string {
	step, _ := m.Report()
	return step
}

// Report returns the current step, and its progress if it is counted. The remaining time is unknown
// at first, during a stall, and once the total is reached. An exceeded total is unknown too.
func (m *Meter) Report() (step string, _ *api.Progress) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.mu.count
	if p.Unit == "" {
		return m.mu.step, nil
	}
	if p.Done > p.Total {
		p.Total = 0
	}
	took, done := time.Since(m.mu.older.at), p.Done-m.mu.older.done
	if p.Done < p.Total && done > 0 && took >= rateLeast {
		left := max(1, took.Seconds()*float64(p.Total-p.Done)/float64(done))
		if still := time.Since(m.mu.moved); still < rateWindow && still.Seconds() <= max(left, stallLeast.Seconds()) {
			p.RemainingSeconds = int64(left)
		}
	}
	return m.mu.step, &p
}
