package history

// The slowest fsync and the oldest record since the last sample.

import (
	"sync"
	"time"
)

// Peaks tracks the maxima of a step. The zero value is ready to use, so the log can report to it before
// the Recorder exists.
type Peaks struct {
	mu struct {
		sync.Mutex
		sync      time.Duration      // reset by take
		freshness map[string]float64 // by connector; reset by take
	}
}

// Sync returns an observer of the log's fsyncs that also calls next.
func (p *Peaks) Sync(next func(time.Duration, int64)) func(time.Duration, int64) {
	return func(took time.Duration, bytes int64) {
		next(took, bytes)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.mu.sync = max(p.mu.sync, took)
	}
}

// Freshness returns an observer of a connector's freshness that also calls next.
func (p *Peaks) Freshness(connector string, next func(float64, int)) func(float64, int) {
	return func(seconds float64, rows int) {
		next(seconds, rows)
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.mu.freshness == nil {
			p.mu.freshness = map[string]float64{}
		}
		p.mu.freshness[connector] = max(p.mu.freshness[connector], seconds, 1e-6) // 0 means that no row was written
	}
}

func (p *Peaks) take() (sync time.Duration, freshness map[string]float64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	sync, freshness = p.mu.sync, p.mu.freshness
	p.mu.sync, p.mu.freshness = 0, nil
	return sync, freshness
}
