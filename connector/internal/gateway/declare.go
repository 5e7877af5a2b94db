package gateway

// DECLARE, FETCH and MOVE. A cursor of SQL is a portal with a name, as it is in PostgreSQL.

import (
	"fmt"
	"io"
	"math"
	"strconv"

	"github.com/jackc/pgx/v5/pgproto3"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/sqlstate"
)

// declaration is a DECLARE without its query.
type declaration struct {
	name     string
	isBinary bool
	isHeld   bool // the cursor outlives its transaction, if that commits
}

// declare consumes what follows DECLARE.
func (r *reader) declare() (query dialect.Statement, _ *declaration) {
	d := &declaration{name: r.name()}
	if d.name == "" { // that is the name of the protocol's own portal
		r.fail(sqlstate.Errorf(sqlstate.SyntaxError, "the name of a cursor must not be empty"))
	}
	for r.err == nil && !r.accept("cursor") {
		switch {
		case r.accept("binary"):
			d.isBinary = true
		case r.accept("scroll"):
			r.fail(sqlstate.Errorf(sqlstate.FeatureNotSupported, "SCROLL is not supported, because a cursor can only scan forward"))
		case !r.accept("no", "scroll") && !r.acceptAny("insensitive", "asensitive"):
			r.fail(dialect.SyntaxError(r.peek()))
		}
	}
	if !r.accept("without", "hold") {
		d.isHeld = r.accept("with", "hold")
	}
	r.expect("for")

	// Drivers append FOR READ ONLY, which DuckDB does not know.
	query, n := r.rest, len(r.rest)
	if query.At(n-3).Is("for") && query.At(n-2).Is("read") && query.At(n-1).Is("only") {
		query = query[:n-3]
	}
	return query, d
}

// declare starts the query of a DECLARE in a new portal, so that the cursor has the rows and the settings of this moment.
func (c *session) declare(p *portal) error {
	d := p.wrapping.declaration
	if !d.isHeld && !c.hasBlock() {
		return errNoBlock("DECLARE CURSOR")
	}
	declared := *p
	declared.wrapping, declared.formats, declared.isHeld = wrapping{}, formatsOf(d.isBinary), d.isHeld
	if err := c.addPortal(d.name, &declared); err != nil {
		return err
	}
	if err := c.open(&declared); err != nil {
		c.closePortal(d.name)
		return err
	}
	c.complete("DECLARE CURSOR")
	return nil
}

// allRows is the count of FETCH ALL.
const allRows = math.MaxInt

// fetch is a FETCH or a MOVE.
type fetch struct {
	cursor string
	isMove bool

	count      int  // negative means backward
	isJump     bool // only the row at which it arrives is returned
	isAbsolute bool // count is a position, at which the first row is 1
}

// parseFetch parses a statement that starts with FETCH or MOVE.
func parseFetch(s dialect.Statement) (*fetch, error) {
	f := &fetch{isMove: s[0].Is("move"), count: 1}
	r := &reader{rest: s[1:]}
	if len(r.rest) > 1 { // a cursor may be named like a direction
		r.direction(f)
		r.acceptAny("from", "in")
	}
	f.cursor = r.name()
	return f, r.end()
}

func (r *reader) direction(f *fetch) {
	switch {
	case r.accept("next"):
	case r.accept("prior"):
		f.count = -1
	case r.accept("first"):
		f.isJump, f.isAbsolute = true, true
	case r.accept("last"):
		f.isJump, f.isAbsolute, f.count = true, true, -1
	case r.accept("absolute"):
		f.isJump, f.isAbsolute, f.count = true, true, r.count()
	case r.accept("relative"):
		f.isJump, f.count = true, r.count()
	case r.accept("backward"):
		f.count = -r.optionalCount()
	default:
		r.accept("forward")
		f.count = r.optionalCount()
	}
}

func (r *reader) optionalCount() int {
	switch {
	case r.accept("all"):
		return allRows
	case r.hasNumber():
		return r.count()
	}
	return 1
}

func (r *reader) count() int {
	text := r.number()
	count, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		r.fail(dialect.SyntaxError(dialect.Token{Text: text}))
	}
	return int(count)
}

var errBackward = sqlstate.Errorf(sqlstate.NotInPrerequisiteState, "cursor can only scan forward: declare it again")

// fetchedPortal returns the portal that a FETCH or MOVE reads. A client may also have created it with Bind.
func (c *session) fetchedPortal(f *fetch) (*portal, error) {
	p := c.portals[f.cursor]
	if p == nil || f.cursor == "" {
		return nil, errNoCursor(f.cursor)
	}
	if !p.statement.isQuery || p.wrapping.hidesColumns() {
		return nil, sqlstate.Errorf(sqlstate.FeatureNotSupported, "portal %.100q is not a query, so only Execute can run it", f.cursor)
	}
	distance := f.distance(p)
	isBackward := distance < 0 || (distance == 0 && !f.isMove && p.isOnRow())
	if isBackward && !c.mayRewind(f, p) {
		return nil, errBackward
	}
	return p, c.open(p)
}

// mayRewind reports whether a statement returns a cursor to its start, and whether its query would then read the same rows again.
// Older releases of postgres_fdw do that for the inner table of a join.
func (c *session) mayRewind(f *fetch, p *portal) bool {
	isToStart := f.count == -allRows || (f.isAbsolute && f.count == 0)
	return f.isMove && isToStart && c.transaction.snapshot != nil && p.number > c.transaction.portalsBefore
}

// rewind starts a cursor's query again. Its tag counts the rows that PostgreSQL would pass on its way back.
func (c *session) rewind(f *fetch, p *portal) error {
	passed := p.passed
	if p.isOnRow() {
		passed--
	}
	if f.isAbsolute {
		passed = 0
	}
	p.finish(io.EOF)
	p.outcome, p.passed = nil, 0
	if err := c.open(p); err != nil {
		return err
	}
	c.complete(f.tag(passed))
	return nil
}

// distance returns by how many rows the cursor moves. A FETCH of 0 would return the current row again.
func (f *fetch) distance(p *portal) int {
	switch {
	case !f.isAbsolute:
		return f.count
	case p.outcome == io.EOF: // the cursor is after the last row
		return f.count - p.passed - 1
	}
	return f.count - p.passed
}

func (p *portal) isOnRow() bool { return p.passed > 0 && p.outcome == nil }

func errNoCursor(name string) error {
	return sqlstate.Errorf(sqlstate.InvalidCursorName, "cursor %.100q does not exist", name)
}

// declaredFormats returns the formats of a statement of the simple protocol, which are binary only for a FETCH from such a
// cursor. In the extended protocol, Bind decides instead.
func (c *session) declaredFormats(s dialect.Statement) formats {
	if p := c.portals[s.At(len(s)-1).Value()]; p != nil && s[0].Is("fetch") {
		return p.formats
	}
	return nil
}

// runFetch sends rows in the formats of the portal that has the FETCH. If limit is not 0, it sends at most that many, and
// leaves the others to the next execution.
func (c *session) runFetch(command *portal, limit int) error {
	f := command.fetch
	p, err := c.fetchedPortal(f)
	if err != nil {
		return err
	}
	if c.mayRewind(f, p) {
		return c.rewind(f, p)
	}
	if err := command.formats.check(len(p.columns)); err != nil {
		return err
	}
	declared := p.formats
	p.formats = command.formats
	defer func() { p.formats, p.isMoving = declared, false }()

	count := f.distance(p)
	if count == 0 && p.isOnRow() { // only a MOVE gets here, and counts that row
		c.complete(f.tag(1))
		return nil
	}
	if f.isJump && count > 1 {
		p.isMoving = true
		if _, err := c.advance(p, count-1); err != nil {
			return err
		}
		count = 1
	}

	isLimited := !f.isMove && limit > 0 && limit <= count
	wanted := count
	if isLimited {
		wanted = limit
	}
	p.isMoving = f.isMove
	sent, err := c.advance(p, wanted)
	if err != nil {
		return err
	}

	// Another execution of the same portal must not move the cursor further than the statement says.
	f.count = count - sent
	if sent == count || sent < wanted {
		command.fetch, command.reply = nil, &reply{tag: f.tag(0)}
	}
	if isLimited && sent == limit {
		c.send(&pgproto3.PortalSuspended{})
		return nil
	}
	c.complete(f.tag(sent))
	return nil
}

func (f *fetch) tag(rows int) string {
	if f.isMove {
		return fmt.Sprint("MOVE ", rows)
	}
	return fmt.Sprint("FETCH ", rows)
}
