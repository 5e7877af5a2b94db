package engine

// DuckDB's parser, for the gateway's fast path.

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// ErrNoneIdle means that a token has no engine that could parse at once.
var ErrNoneIdle = errors.New("engine: none is idle")

// Parse returns the parse tree of a statement as JSON. It uses an idle engine without a turn, because a
// turn and its transaction take several times as long as parsing, and may have to wait for long statements.
func (p *Pool) Parse(ctx context.Context, token, sql string) (string, error) {
	e := p.takeIdle(token)
	if e == nil {
		return "", ErrNoneIdle
	}

	tree, err := e.parse(ctx, sql)
	if err != nil {
		e.close()
		e = nil
	}
	p.putBack(e)
	return tree, err
}

// Parse is Pool.Parse for the engine of a lease.
func (l *Lease) Parse(sql string) (string, error) {
	tree, err := l.engine.parse(l.ctx, sql)
	return tree, l.explain(err)
}

func (p *Pool) takeIdle(token string) *engine {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, e := range slices.Backward(p.mu.idle) {
		if e.key.Token == token && !e.isExpired() {
			p.mu.idle = slices.Delete(p.mu.idle, i, i+1)
			p.mu.lent++
			return e
		}
	}
	return nil
}

// parse returns a syntax error as a part of the JSON.
func (e *engine) parse(ctx context.Context, sql string) (string, error) {
	return e.value(ctx, printScript("system.main.json_serialize_sql("+text(sql)+", skip_null := true, skip_default := true)"))
}

// value runs a script that prints one value.
func (e *engine) value(ctx context.Context, script string) (string, error) {
	rows, err := e.shell.run(ctx, script)
	if err != nil {
		return "", err
	}
	if len(rows) != 1 {
		return "", fmt.Errorf("engine: got %d rows, want one", len(rows))
	}
	return rows[0][0], nil
}
