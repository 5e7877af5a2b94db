package gateway

// A query from its arrival to its last row: its engine, its time limits and its line in the log.

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/engine"
	"nyala/connector/internal/gateway/pgcatalog"
	"nyala/connector/internal/gateway/pgvalue"
	"nyala/connector/internal/gateway/sqlstate"
	"nyala/ingest/decode"
)

const (
	columnsMax = 10_000
	// crowdedTimeout replaces idleTimeout for a cursor that keeps other statements from running.
	crowdedTimeout = 5 * time.Second
)

var errIdle = sqlstate.Errorf(sqlstate.QueryCanceled,
	"canceling statement, because its client has read no rows for a minute, or for %s while many cursors were open", crowdedTimeout)

// cursor belongs to its session's goroutine. Other goroutines only cancel it, and release its engine.
type cursor struct {
	session   *session
	statement *statement
	began     time.Time

	ctx           context.Context
	cancel        context.CancelCauseFunc
	timeout, idle *time.Timer

	tokens   dialect.Statement // set by describe, like the next two
	query    dialect.Query
	zone     *time.Location
	columns  []column // set by start
	attempts int
	isParked bool

	waited      time.Duration // for an engine
	rows, bytes int64         // sent to the client

	mu struct {
		sync.Mutex
		lease *engine.Lease // nil before describe, and once ctx is done
	}
}

func (c *session) newCursor(s *statement) *cursor {
	c.parkCursors() // otherwise the session could wait for itself
	cur := &cursor{session: c, statement: s, began: time.Now()}
	cur.ctx, cur.cancel = context.WithCancelCause(c.ctx)
	timeout := c.settings.timeout()
	cur.timeout = time.AfterFunc(timeout, func() {
		cur.cancel(sqlstate.Errorf(sqlstate.QueryCanceled, "canceling statement due to statement timeout of %s", timeout))
	})
	cur.idle = time.AfterFunc(idleTimeout, func() { cur.cancel(errIdle) })
	cur.idle.Stop()
	context.AfterFunc(cur.ctx, cur.release) // the session may be waiting for its client
	c.running.Store(cur)
	return cur
}

// withLease calls use, unless the cursor has been cancelled.
func (cur *cursor) withLease(use func(*engine.Lease) error) error {
	cur.mu.Lock()
	defer cur.mu.Unlock()
	if cur.ctx.Err() != nil {
		return context.Cause(cur.ctx)
	}
	return use(cur.mu.lease)
}

func (cur *cursor) release() {
	cur.mu.Lock()
	defer cur.mu.Unlock()
	if cur.mu.lease != nil {
		cur.mu.lease.Release()
		cur.mu.lease = nil
	}
}

// describe borrows an engine, begins a transaction there, and returns the query's columns.
func (cur *cursor) describe(arguments []string) (columns []column, err error) {
	if cur.tokens, err = cur.session.queryTokens(cur.statement.text, arguments); err != nil {
		return nil, err
	}
	cur.query = adapt(cur.tokens, arguments)
	for {
		cur.release()
		cur.attempts++
		if err = cur.begin(); err == nil {
			columns, err = cur.columnsOf(cur.query)
		}
		if !cur.mayRetry(err) {
			return columns, err
		}
	}
}

// mayRetry reports whether the query should start again after an error. A node that fails takes its snapshot's newest
// files with it, but the next snapshot does not need them.
func (cur *cursor) mayRetry(err error) bool {
	code := sqlstate.Of(err)
	return (code == sqlstate.IOError || code == sqlstate.SnapshotTooOld) && cur.rows == 0 && cur.attempts < attemptsMax
}

func (cur *cursor) begin() error {
	c := cur.session
	rights, err := c.checkToken(cur.ctx)
	if err != nil {
		return err
	}
	key := engine.Key{Token: c.token, Tables: strings.Join(rights.Readable, " "), Zone: c.settings.current["timezone"]}
	if cur.zone, err = decode.LoadZone(key.Zone); err != nil {
		return err
	}
	var tables string
	if cur.query.UsesCatalog {
		if tables, err = c.catalogScript(cur.ctx, rights.Readable); err != nil {
			return err
		}
	}
	queued := time.Now()
	lease, err := c.server.pool.Borrow(cur.ctx, key)
	cur.waited += time.Since(queued)
	if err != nil {
		return err
	}
	cur.mu.Lock()
	defer cur.mu.Unlock()
	cur.mu.lease = lease
	if cur.query.UsesCatalog {
		if err := lease.Prepare("catalog", pgcatalog.Setup()); err != nil {
			return err
		}
		if err := lease.Prepare("tables", tables); err != nil {
			return err
		}
		if err := lease.Run(pgcatalog.Session(c.settings.current)); err != nil {
			return err
		}
	}
	return lease.Begin(pgcatalog.SearchPath(cur.query.UsesCatalog) + "," + c.settings.schemas())
}

// describeAgain returns the columns for other arguments, in the transaction of describe.
func (cur *cursor) describeAgain(arguments []string) ([]column, error) {
	return cur.columnsOf(adapt(cur.tokens, arguments))
}

func (cur *cursor) columnsOf(query dialect.Query) (columns []column, _ error) {
	err := cur.withLease(func(lease *engine.Lease) error {
		described, err := lease.Describe(query.SQL)
		for _, d := range described {
			columns = append(columns, column{fieldText(query.ColumnName(d.Name)), pgvalue.TypeOf(d.Type, query.UsesCatalog)})
		}
		return err
	})
	if len(columns) > columnsMax {
		return nil, sqlstate.Errorf(sqlstate.ProgramLimitExceeded, "got %d columns, want at most %d", len(columns), columnsMax)
	}
	return columns, err
}

// start runs the query that describe has returned the columns of, with the same arguments.
func (cur *cursor) start(columns []column, arguments []string) error {
	query, err := cur.exactQuery(arguments) // changes no column's type
	if err != nil {
		return err
	}
	cur.columns = columns
	values := make([]string, len(columns))
	for i, column := range columns {
		values[i] = column.Expression(i + 1)
	}
	return cur.withLease(func(lease *engine.Lease) error {
		lease.Select(query.SQL, values)
		return nil
	})
}

// next returns a row that is valid until the next call, or io.EOF.
func (cur *cursor) next() (row [][]byte, _ error) {
	err := cur.withLease(func(lease *engine.Lease) (err error) {
		row, err = lease.Next()
		return err
	})
	return row, err
}

// awaitClient starts the time that the client has for requesting more rows. resume ends it.
func (cur *cursor) awaitClient() { cur.idle.Reset(idleTimeout) }

func (cur *cursor) park() {
	_ = cur.withLease(func(lease *engine.Lease) error { // resume reports a cancellation
		keepsItsTurn := !lease.Park()
		if keepsItsTurn && !cur.isParked {
			cur.idle.Reset(crowdedTimeout)
		}
		return nil
	})
	cur.isParked = true
}

func (cur *cursor) resume() error {
	cur.idle.Stop()
	cur.session.running.Store(cur)
	if !cur.isParked {
		return nil
	}
	cur.isParked = false
	if _, err := cur.session.checkToken(cur.ctx); err != nil {
		return err
	}
	return cur.withLease((*engine.Lease).Resume)
}

func (cur *cursor) close() {
	cur.release() // before the cancellation, which would kill the engine
	cur.cancel(nil)
	cur.timeout.Stop()
	cur.idle.Stop()
}

// finish closes the cursor, and reports it in the metrics and the log.
func (cur *cursor) finish(err error) {
	err = cmp.Or(err, context.Cause(cur.ctx))
	cur.close()
	c, result, took := cur.session, resultOf(err), time.Since(cur.began)
	m := c.server.metrics
	m.statements.WithLabelValues(result).Inc()
	m.seconds.Observe(took.Seconds())
	m.rows.Add(float64(cur.rows))
	m.bytes.Add(float64(cur.bytes))

	hasFailed := result == "failed" || result == "limit"
	if !hasFailed && took < c.server.options.Slow {
		return
	}
	logger := c.server.options.Logger.With("who", c.user, "address", c.input.conn.RemoteAddr().String(),
		"application", c.settings.current["application_name"], "result", result, "took", took, "waited", cur.waited, "rows", cur.rows,
		"statement", withoutLiterals(cur.statement.text))
	if hasFailed {
		logger.Warn("statement failed", "error", err)
	} else {
		logger.Warn("slow statement")
	}
}

// withoutLiterals keeps users' data out of the log, which a purge does not reach.
func withoutLiterals(text string) string {
	tokens, _ := tokensOf(text) // it has been split before
	for i, t := range tokens {
		if t.Kind == dialect.String || t.Kind == dialect.Number {
			tokens[i].Text = "?"
		}
	}
	return fmt.Sprintf("%.2000s", tokens)
}
