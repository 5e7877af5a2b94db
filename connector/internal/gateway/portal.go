package gateway

// Portals, which are statements with their arguments, and the sending of their rows.

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/sqlstate"
)

// attemptsMax bounds how often a query starts if it loses its node or a file before its first row.
const attemptsMax = 3

// errColumnsChanged has PostgreSQL's words, because some drivers recognize it by them.
var errColumnsChanged = sqlstate.Errorf(sqlstate.FeatureNotSupported, "cached plan must not change result type")

type portal struct {
	statement *statement
	arguments []dialect.Argument
	formats   formats
	wrapping  wrapping // the statement's, except in the portal that a DECLARE has created
	number    int      // the session's portalsAdded after it was added
	isHeld    bool     // it outlives its transaction

	cursor  *cursor  // nil before the query starts, and after it has ended
	columns []column // as the client decodes them; set when the query starts
	outcome error    // once the query has ended, io.EOF or its error
	passed  int      // rows that have been sent or skipped

	// These are set while rows are sent, and tell frameRow what to do with them.
	copier     *copier
	isMoving   bool
	isoColumns []int

	// The portal of a command has the values of its parameters, and from its first execution, one of the other two.
	values []string
	reply  *reply
	fetch  *fetch
}

func (p *portal) size() int {
	return p.statement.size() + sizeOfArguments(p.arguments) + sizeOfTexts(p.values) + 2*len(p.formats)
}

// finish ends the portal's query. outcome is io.EOF if the client has all the rows that it wants.
func (p *portal) finish(outcome error) {
	if p.cursor == nil {
		return
	}
	p.outcome = outcome
	if outcome == io.EOF {
		outcome = nil
	}
	p.cursor.finish(outcome)
	p.cursor = nil
}

func (c *session) portalNamed(name string) (*portal, error) {
	if p := c.portals[name]; p != nil {
		return p, nil
	}
	return nil, sqlstate.Errorf(sqlstate.InvalidCursorName, "portal %.100q does not exist", name)
}

func (c *session) addPortal(name string, p *portal) error {
	if name != "" && c.portals[name] != nil {
		return sqlstate.Errorf(sqlstate.DuplicateCursor, "portal %.100q already exists", name)
	}
	c.closePortal(name)
	if name != "" { // a session that is at its limit must still be able to run DEALLOCATE
		if err := c.checkHeld(len(name) + p.size()); err != nil {
			return err
		}
	}
	c.portalsAdded++
	p.number = c.portalsAdded
	c.portals[name] = p
	return nil
}

func (c *session) closePortal(name string) {
	if p := c.portals[name]; p != nil {
		p.finish(io.EOF)
		delete(c.portals, name)
	}
}

func (c *session) closePortals() {
	for name := range c.portals {
		c.closePortal(name)
	}
}

// pauseCursors notes that the session's cursors wait for the client, and reports whether it has any.
func (c *session) pauseCursors() (hasCursors bool) {
	for _, p := range c.portals {
		if p.cursor != nil {
			p.cursor.isPaused = true
			hasCursors = true
		}
	}
	return hasCursors
}

func (c *session) describePortal(name string) error {
	p, err := c.portalNamed(name)
	if err != nil {
		return err
	}
	columns, err := c.columnsOf(p)
	if err == nil {
		c.sendColumns(columns, p.formats)
	}
	return err
}

// columnsOf returns nil for a portal that sends no rows, or that sends them with COPY.
func (c *session) columnsOf(p *portal) ([]column, error) {
	if !p.statement.isQuery || p.wrapping.hidesColumns() {
		return c.describedColumns(p.statement)
	}
	err := c.open(p)
	return p.columns, err
}

// open starts a portal's query, unless that has been done. It returns the error of a query that has failed.
func (c *session) open(p *portal) error {
	if p.cursor == nil && p.outcome == nil {
		p.cursor = c.newCursor(p.statement)
		err := c.start(p)
		if p.cursor.mayRetry(err) {
			err = c.start(p)
		}
		if err != nil {
			p.finish(err)
		} else {
			p.cursor.awaitClient()
		}
		if err := c.server.cluster.CheckClock(); err != nil {
			c.sendWarning(err)
		}
	}
	if p.outcome == io.EOF {
		return nil
	}
	return p.outcome
}

// start describes a query and starts it, on one engine and in one transaction.
func (c *session) start(p *portal) (err error) {
	if p.wrapping.explanation != nil {
		return c.explain(p)
	}

	columns := p.cursor.takeFastPath(p.arguments, p.statement.columns)
	if columns == nil {
		if columns, err = p.cursor.describe(p.arguments); err != nil {
			return err
		}
	}
	if p.statement.columns == nil {
		err = c.recordColumns(p.statement, columns, p.arguments)
	} else {
		err = p.checkColumns(columns)
	}
	if err != nil {
		return err
	}
	p.columns = p.statement.columns
	if err := p.formats.check(len(columns)); err != nil {
		return err
	}
	return p.cursor.start(columns)
}

// checkColumns returns an error if a client would misread a result with some columns. Otherwise, after a change of the
// table, select * could return a new column's values under a dropped column's name.
func (p *portal) checkColumns(columns []column) error {
	expected := p.statement.columns
	if slices.Equal(columns, expected) {
		return nil
	}
	// Arguments are literals, so they can also change a name or a type. The first arguments show whether the table has changed.
	again, err := p.cursor.describeAgain(p.statement.describedWith)
	if err != nil {
		return err
	}
	if !slices.Equal(again, expected) || len(columns) != len(expected) {
		return errColumnsChanged
	}
	for i, column := range columns {
		if !expected[i].Accepts(column.Type) {
			return sqlstate.Errorf(sqlstate.FeatureNotSupported, "the type of column %d depends on the value of a parameter: "+
				"cast the column or the parameter, as in $1::bigint", i+1)
		}
	}
	return nil
}

// execute runs a portal. If limit is not 0, it sends at most that many rows.
func (c *session) execute(name string, limit int) error {
	p, err := c.portalNamed(name)
	if err != nil {
		return err
	}
	switch {
	case !p.statement.isQuery:
		return c.executeCommand(p, limit)
	case p.wrapping.copy != nil:
		return c.copyOut(p)
	case p.wrapping.declaration != nil:
		return c.declare(p)
	}
	if err := c.open(p); err != nil {
		return err
	}
	sent, err := c.advance(p, cmp.Or(limit, allRows))
	switch {
	case err != nil:
		return err
	case p.cursor != nil:
		c.send(&pgproto3.PortalSuspended{})
	default:
		c.complete(fmt.Sprint("SELECT ", sent))
	}
	return nil
}

// advance sends rows of an open portal, up to a count. It ends the query after its last row, or at an error.
func (c *session) advance(p *portal, count int) (sent int, err error) {
	if p.cursor == nil || count == 0 {
		return 0, nil
	}
	p.isoColumns = c.isoColumnsOf(p)
	sent, err = c.sendRows(p, count)
	p.passed += sent
	if err == nil {
		p.cursor.awaitClient()
		return sent, nil
	}
	p.finish(err)
	if err == io.EOF {
		return sent, nil
	}
	return sent, err
}

// sendRows returns nil at the limit, and io.EOF after the last row.
func (c *session) sendRows(p *portal, limit int) (sent int, _ error) {
	if err := p.cursor.resume(); err != nil {
		return 0, err
	}
	for limit == 0 || sent < limit {
		row, err := p.cursor.next()
		if p.cursor.mayRetry(err) {
			err = c.start(p)
		} else if err == nil {
			err = c.sendRow(p, row)
			sent++
		}
		if err != nil {
			return sent, err
		}
	}
	return sent, nil
}

func (c *session) sendRow(p *portal, row [][]byte) (err error) {
	cur := p.cursor
	if len(row) != len(cur.columns) {
		return fmt.Errorf("gateway: got a row of %d values, want %d", len(row), len(cur.columns))
	}
	c.codec.Reset()
	size := int64(0)
	for i, column := range cur.columns {
		format := p.formats.of(i)
		if p.columns[i].OID == pgtype.TextOID { // whatever the type of this execution is
			format = pgtype.TextFormatCode
		}
		if row[i], err = c.codec.Encode(column.Type, format, cur.zone, row[i]); err != nil {
			return sqlstate.Errorf(sqlstate.DataException, "column %q: %v: cast it to text", column.name, err)
		}
		size += int64(4 + len(row[i])) // each value has a length
	}
	if limit := c.server.options.ResultBytes; cur.bytes+size > limit {
		return c.server.resultTooLarge()
	}
	cur.rows++
	cur.bytes += size
	c.frameRow(p, row)
	return nil
}
