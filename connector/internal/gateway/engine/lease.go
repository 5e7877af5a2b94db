package engine

// One statement's use of an engine.

import (
	"cmp"
	"context"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"nyala/connector/internal/gateway/sqlstate"
)

const (
	watchEvery = 20 * time.Millisecond
	// A process may exceed DuckDB's limit by a quarter and by this much, for what DuckDB does not count.
	memorySlackBytes = 128 << 20
)

// Lease runs one statement: Prepare, Begin, Describe, Select, Next and Release, in this order. Only one goroutine at a
// time may use it.
type Lease struct {
	pool   *Pool
	engine *engine
	slot   chan struct{} // the pool's running or parked

	ctx      context.Context
	cancel   context.CancelCauseFunc // kills the engine
	released chan struct{}
	watching sync.WaitGroup
}

// Column is a column of a statement's result, as DuckDB describes it.
type Column struct{ Name, Type string }

func newLease(ctx context.Context, p *Pool, e *engine) *Lease {
	l := &Lease{pool: p, engine: e, slot: p.running, released: make(chan struct{})}
	l.ctx, l.cancel = context.WithCancelCause(ctx)
	l.watching.Go(l.watch)
	return l
}

// watch kills the engine when the statement is cancelled, has lost a file, or uses too much memory.
func (l *Lease) watch() {
	process, limit := l.engine.shell.process, l.pool.options.MemoryBytes
	poll := time.NewTicker(watchEvery)
	defer poll.Stop()
	for {
		select {
		case <-l.released:
			return
		case <-l.ctx.Done():
			process.Kill()
			return
		case <-poll.C:
			if err := l.engine.proxy.FatalFailure(); err != nil {
				l.cancel(err)
			}
			if privateBytes(process.PID()) > limit+limit/4+memorySlackBytes {
				l.cancel(l.outOfMemory())
			}
		}
	}
}

func (l *Lease) outOfMemory() error {
	return sqlstate.Errorf(sqlstate.OutOfMemory, "the statement needs more than %s of memory: select fewer rows or groups, or raise "+
		"the gateway's --memory", humanize.IBytes(uint64(l.pool.options.MemoryBytes)))
}

// explain replaces an error of DuckDB with its cause.
func (l *Lease) explain(err error) error {
	if err == nil {
		return nil
	}
	if fatal := l.engine.proxy.FatalFailure(); fatal != nil { // even if DuckDB has not noticed it
		l.cancel(fatal)
	} else if err == io.EOF {
		return err
	}
	if sqlstate.Of(err) == sqlstate.OutOfMemory { // DuckDB advises settings that a client cannot change
		l.cancel(l.outOfMemory())
	}
	return cmp.Or(context.Cause(l.ctx), l.engine.proxy.Failure(), err)
}

// Prepare runs a script of the gateway, unless it was the engine's last one with that name.
func (l *Lease) Prepare(name, script string) error {
	if l.engine.scripts[name] == script {
		return nil
	}
	if err := l.Run(script); err != nil {
		return err
	}
	l.engine.scripts[name] = script
	return nil
}

// Run runs a script of the gateway.
func (l *Lease) Run(script string) error {
	if _, err := l.engine.shell.run(l.ctx, script); err != nil {
		l.cancel(l.explain(err)) // a part of the script may have run
		return context.Cause(l.ctx)
	}
	return nil
}

// Begin starts the transaction in which Describe and Select see the same tables.
func (l *Lease) Begin(searchPath string) error {
	_, err := l.engine.shell.run(l.ctx, script("BEGIN", "SET search_path = "+text(searchPath)))
	return l.explain(err)
}

// Describe returns the columns of a statement without running it.
func (l *Lease) Describe(sql string) (columns []Column, _ error) {
	rows, err := l.engine.shell.run(l.ctx, selectScript("DESCRIBE "+sql, "column_name, column_type"))
	for _, row := range rows {
		columns = append(columns, Column{row[0], row[1]})
	}
	return columns, l.explain(err)
}

// Select starts a statement. values are expressions of type VARCHAR, in which #1 is the statement's first column.
func (l *Lease) Select(sql string, values []string) {
	l.engine.shell.send(selectScript(sql, strings.Join(values, ", ")))
}

// Next returns a row, which is valid until the next call. It returns io.EOF only if the result is complete.
func (l *Lease) Next() ([][]byte, error) {
	row, err := l.engine.shell.next()
	return row, l.explain(err)
}

// Park lets another statement run while this one waits for its client. It returns false if too many are already waiting.
func (l *Lease) Park() bool {
	if l.slot == l.pool.parked {
		return true
	}
	select {
	case l.pool.parked <- struct{}{}:
		<-l.slot
		l.slot = l.pool.parked
		return true
	default:
		return false
	}
}

// Resume waits for the turn of a statement that is parked.
func (l *Lease) Resume() error {
	if l.slot == l.pool.running {
		return nil
	}
	if err := l.pool.awaitTurn(l.ctx); err != nil {
		return err
	}
	<-l.slot
	l.slot = l.pool.running
	return nil
}

// Release returns the engine to the pool, or ends it if its statement has not ended cleanly.
func (l *Lease) Release() {
	isClean := l.engine.reset(l.ctx)
	close(l.released)
	l.watching.Wait()
	if isClean && l.ctx.Err() == nil {
		l.pool.putBack(l.engine)
	} else {
		l.engine.close()
		l.pool.putBack(nil)
	}
	l.cancel(nil)
	<-l.slot
}
