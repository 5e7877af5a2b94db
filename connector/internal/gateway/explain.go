package gateway

// EXPLAIN, which shows whether a node or DuckDB reads a query's table.

import (
	"fmt"
	"io"
	"strings"
	"time"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/sqlstate"
)

// explanation is the options of an EXPLAIN.
type explanation struct{ analyzes bool }

var explanationColumns = textColumns("QUERY PLAN")

// explain consumes what follows EXPLAIN, and returns its query.
func (r *reader) explain() (dialect.Statement, *explanation) {
	e := &explanation{}
	if r.peek().Is("(") && !isQueryStart(r.rest.At(1)) {
		r.accept("(")
		if !r.acceptAny("analyze", "analyse") || !r.accept(")") {
			r.fail(sqlstate.Errorf(sqlstate.FeatureNotSupported, "EXPLAIN has only the option ANALYZE"))
		}
		e.analyzes = true
	}
	e.analyzes = r.acceptAny("analyze", "analyse") || e.analyzes
	r.accept("verbose") // there is nothing more to show
	return r.rest, e
}

// explain is start for the portal of an EXPLAIN.
func (c *session) explain(p *portal) error {
	cur := p.cursor
	cur.attempts = attemptsMax // the query has had its own attempts
	lines, err := c.explainQuery(p)
	if err != nil {
		return err
	}

	cur.fetched = cur.newFetched()
	for _, line := range lines {
		if err := cur.fetched.add([][]byte{[]byte(line)}); err != nil {
			return err
		}
	}
	p.columns = explanationColumns
	if err := p.formats.check(len(p.columns)); err != nil {
		return err
	}
	return cur.start(p.columns)
}

func (c *session) explainQuery(p *portal) (lines []string, _ error) {
	// The query gets a cursor of its own, so that it starts again and is reported like any other.
	query := &portal{statement: &statement{text: p.statement.text, isQuery: true}, arguments: p.arguments, isMoving: true}
	defer query.finish(io.EOF)
	defer c.running.Store(p.cursor)

	if !p.wrapping.explanation.analyzes {
		cur := c.newCursor(query.statement)
		defer cur.close()
		_, err := cur.describeByAnyPath(p.arguments)
		return cur.route.lines(), err
	}

	if err := c.open(query); err != nil {
		return nil, err
	}
	cur := query.cursor
	rows, err := c.advance(query, allRows)
	took := float64(time.Since(cur.began).Microseconds()) / 1000
	return append(cur.route.lines(), fmt.Sprint("Rows: ", rows), fmt.Sprintf("Execution Time: %.3f ms", took)), err
}

func (r route) lines() []string {
	lines := []string{"Path: " + r.path}
	if r.path == pathDuckDB {
		return append(lines, fmt.Sprint("Reason: ", r.reason))
	}
	return append(lines, strings.Split(r.request, "\n")...)
}
