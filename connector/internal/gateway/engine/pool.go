package engine

// The pool of engines.

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nyala/connector/internal/gateway/relay"
	"nyala/connector/internal/gateway/sqlstate"
	"nyala/internal/wait"
)

// enginesPerTurn is for how many engines of the largest size the pool has memory. Most are far
// smaller, so many tokens can each keep an idle one.
const enginesPerTurn = 3

const startTimeout = 30 * time.Second

// Options configures a Pool.
type Options struct {
	Program     Program
	Cluster     *relay.Cluster
	Concurrency int    // how many statements run at a time
	MemoryBytes int64  // DuckDB's limit in each engine
	Setup       string // statements that each engine runs before its settings are locked
}

// Pool lends engines to statements. It is safe for concurrent use.
type Pool struct {
	options Options
	// Each Lease holds one turn, so these capacities bound the engines that are lent. extra is for
	// brief statements, such as a health check, while all regular turns are taken.
	running, extra chan struct{}

	waiting, starts atomic.Int64
	mu              struct {
		sync.Mutex
		idle []*engine // the most recently used one is last
		lent int       // includes those that are starting
		// broken is why DuckDB cannot be started. A failed start sets it, and Run clears it.
		broken error
	}
}

// Stats describes a Pool.
type Stats struct {
	Running, Waiting, Engines, Starts int64
}

// NewPool returns a pool without engines.
func NewPool(o Options) *Pool {
	return &Pool{options: o, running: make(chan struct{}, o.Concurrency), extra: make(chan struct{}, 1)}
}

// engineBytesMax returns the size at which an engine is killed.
func (p *Pool) engineBytesMax() int64 {
	return p.options.MemoryBytes + p.options.MemoryBytes/4 + memorySlackBytes
}

// Run ends the idle engines that have expired, and checks DuckDB after a failed start, until ctx is done.
func (p *Pool) Run(ctx context.Context) {
	for wait.Sleep(ctx, time.Second) {
		p.closeIdle((*engine).isExpired)
		if p.Ready() != nil {
			p.setBroken(p.CheckConfinement(ctx))
		}
	}
}

// Ready returns an error while DuckDB cannot be started, for example because it was removed.
func (p *Pool) Ready() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.broken
}

func (p *Pool) setBroken(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.broken = err
}

// Close ends all engines. Each Lease must have been released.
func (p *Pool) Close() { p.closeIdle(func(*engine) bool { return true }) }

func (p *Pool) closeIdle(matches func(*engine) bool) {
	var kept, closed []*engine
	p.mu.Lock()
	for _, e := range p.mu.idle {
		if matches(e) {
			closed = append(closed, e)
		} else {
			kept = append(kept, e)
		}
	}
	p.mu.idle = kept
	p.mu.Unlock()
	for _, e := range closed {
		e.close()
	}
}

// Stats returns the current numbers.
func (p *Pool) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Stats{int64(len(p.running) + len(p.extra)), p.waiting.Load(), int64(len(p.mu.idle) + p.mu.lent), p.starts.Load()}
}

// Borrow waits for a statement's turn, and returns an engine. When ctx ends, the engine is killed.
// A statement that is expected to be brief may get the extra turn.
func (p *Pool) Borrow(ctx context.Context, key Key, isBrief bool) (*Lease, error) {
	turn, err := p.awaitTurn(ctx, isBrief)
	if err != nil {
		return nil, err
	}

	e, evicted := p.take(key)
	for _, old := range evicted {
		old.close()
	}
	if e == nil {
		e, err = p.start(ctx, key)
		if err := cmp.Or(context.Cause(ctx), err); err != nil {
			p.putBack(e)
			<-turn
			return nil, err
		}
	}
	if !isBrief { // it reads no table, so it leaves no key and no rows behind
		e.statements++
	}
	return newLease(ctx, p, e, turn), nil
}

// start continues if the statement is cancelled. Otherwise a timeout that is shorter than a start would never get an engine.
func (p *Pool) start(ctx context.Context, key Key) (*engine, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), startTimeout)
	defer cancel()
	p.starts.Add(1)
	e, err := startEngine(ctx, p.options, key, true)
	if sqlstate.Of(err) == sqlstate.InternalError {
		p.setBroken(err)
	}
	return e, err
}

func (p *Pool) awaitTurn(ctx context.Context, isBrief bool) (turn chan struct{}, _ error) {
	// A regular turn is better, because it does not expire.
	select {
	case p.running <- struct{}{}:
		return p.running, nil
	default:
	}

	var extra chan struct{}
	if isBrief {
		extra = p.extra
	}
	p.waiting.Add(1)
	defer p.waiting.Add(-1)
	select {
	case p.running <- struct{}{}:
		return p.running, nil
	case extra <- struct{}{}:
		return extra, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// take returns an idle engine with a key, or nil. The caller closes the evicted ones, whose memory
// its statement may need.
func (p *Pool) take(key Key) (found *engine, evicted []*engine) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.lent++
	for i, e := range slices.Backward(p.mu.idle) {
		if e.key == key && !e.isExpired() {
			found = e
			p.mu.idle = slices.Delete(p.mu.idle, i, i+1)
			break
		}
	}

	// An engine that is lent may grow to the largest size. Floats cannot overflow with a huge limit.
	free := float64(enginesPerTurn*p.options.Concurrency-p.mu.lent) * float64(p.engineBytesMax())
	for i, e := range slices.Backward(p.mu.idle) {
		free -= float64(e.idleBytes)
		if free < 0 {
			evicted = slices.Clone(p.mu.idle[:i+1])
			p.mu.idle = slices.Delete(p.mu.idle, 0, i+1)
			break
		}
	}
	return found, evicted
}

// putBack undoes take. e is nil if the engine has ended.
func (p *Pool) putBack(e *engine) {
	if e != nil {
		e.idleBytes = cmp.Or(privateBytes(e.shell.process.PID()), p.engineBytesMax())
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.lent--
	if e != nil {
		p.mu.idle = append(p.mu.idle, e)
	}
}
