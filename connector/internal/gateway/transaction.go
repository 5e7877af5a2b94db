package gateway

// Transactions. They write nothing, so they only scope settings, portals and the instant at which tables are read.

import (
	"slices"
	"time"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/relay"
	"nyala/connector/internal/gateway/sqlstate"
)

// savepointsMax is how many savepoints a transaction remembers. It forgets the oldest rather than reject a new one, because
// JDBC's autosave sets one before each statement, and releases none.
const savepointsMax = 100

// transaction is a session's current one. As in PostgreSQL, there always is one: without BEGIN, it ends with the client's
// request, and an error rolls it back.
//
// Unlike in PostgreSQL, an error does not abort a block. No write can be half done, and drivers learn
// the state from each ReadyForQuery.
type transaction struct {
	isBlock    bool            // BEGIN has been sent
	hasQueried bool            // so the isolation level can no longer change
	snapshot   *relay.Snapshot // of all its queries; nil before the first, and below REPEATABLE READ

	portalsBefore int // the session's portalsAdded when the transaction began
	savepoints    []savepoint
}

type savepoint struct {
	name          string
	settings      settingsState
	portalsBefore int
}

// hasBlock reports whether another statement can follow in the same transaction.
func (c *session) hasBlock() bool { return c.transaction.isBlock || c.hasManyStatements }

// nextSnapshot returns what a new query reads. A transaction that only reads one instant is also serializable.
func (c *session) nextSnapshot() *relay.Snapshot {
	t := &c.transaction
	t.hasQueried = true
	if !slices.Contains(repeatableLevels, c.settings.current[isolation]) {
		return c.timeline.NewSnapshot(false)
	}
	if t.snapshot == nil {
		t.snapshot = c.timeline.NewSnapshot(true)
	}
	return t.snapshot
}

var errIdleInTransaction = sqlstate.Errorf(sqlstate.IdleInTransaction, "terminating connection due to idle-in-transaction timeout")

// idleDeadline returns nil if the client may stay silent for any time.
func (c *session) idleDeadline() <-chan time.Time {
	timeout := c.settings.duration(idleInTransaction)
	if !c.transaction.isBlock || timeout == 0 {
		return nil
	}
	return time.After(timeout)
}

func errNoBlock(what string) error {
	return sqlstate.Errorf(sqlstate.NoActiveTransaction, "%s can only be used in transaction blocks: send BEGIN first", what)
}

// begin runs what follows BEGIN or START.
func (c *session) begin(r *reader) error {
	r.acceptAny("work", "transaction")
	if err := c.setModes(r, isolation); err != nil {
		return err
	}
	if c.transaction.isBlock {
		c.sendWarning(sqlstate.Errorf(sqlstate.ActiveTransaction, "there is already a transaction in progress"))
	}
	c.transaction.isBlock = true
	return nil
}

// setModes consumes the modes of a transaction, and stores its isolation level in a setting. The other modes allow or forbid
// what never happens here: a write fails anyway, and nothing has to be deferred.
func (c *session) setModes(r *reader, setting string) error {
	level := ""
	for !r.isDone() {
		switch {
		case r.accept("isolation", "level"):
			level = r.name()
			if level == "read" || level == "repeatable" {
				level += " " + r.name()
			}
		case r.accept("read", "only"), r.accept("read", "write"), r.accept("deferrable"), r.accept("not", "deferrable"):
		default:
			r.fail(dialect.SyntaxError(r.peek()))
		}
		r.accept(",")
	}
	if r.err != nil || level == "" {
		return r.err
	}
	return c.change(setting, level, false)
}

// commitOrRollBack runs what follows COMMIT or ROLLBACK.
func (c *session) commitOrRollBack(r *reader, commits bool) error {
	r.acceptAny("work", "transaction")
	if !commits && r.accept("to") {
		return c.returnToSavepoint(r, true)
	}
	chains := r.accept("and", "chain")
	if !chains {
		r.accept("and", "no", "chain")
	}
	if err := r.end(); err != nil {
		return err
	}

	if !c.transaction.isBlock {
		if chains {
			return errNoBlock("AND CHAIN")
		}
		c.sendWarning(sqlstate.Errorf(sqlstate.NoActiveTransaction, "there is no transaction in progress"))
	}
	level := c.settings.current[isolation]
	c.endTransaction(commits)
	if !chains {
		return nil
	}
	c.transaction.isBlock = true
	return c.change(isolation, level, true)
}

// endTransaction also begins the next one.
func (c *session) endTransaction(commits bool) {
	for name, p := range c.portals {
		isCommitted := commits || p.number <= c.transaction.portalsBefore
		if !p.isHeld || !isCommitted {
			c.closePortal(name)
		}
	}
	c.settings.end(commits)
	c.transaction = transaction{portalsBefore: c.portalsAdded}
}

// addSavepoint runs what follows SAVEPOINT.
func (c *session) addSavepoint(r *reader) error {
	name := r.savepointName()
	if err := r.end(); err != nil {
		return err
	}
	t := &c.transaction
	if !t.isBlock {
		return errNoBlock("SAVEPOINT")
	}
	if len(t.savepoints) == savepointsMax {
		t.savepoints = slices.Delete(t.savepoints, 0, 1)
	}
	t.savepoints = append(t.savepoints, savepoint{name, c.settings.settingsState, c.portalsAdded})
	return nil
}

// savepointName keeps as many bytes of a name as PostgreSQL does.
func (r *reader) savepointName() string {
	name := []byte(r.name())
	return string(name[:min(len(name), 63)])
}

// returnToSavepoint runs what follows ROLLBACK TO, or else RELEASE.
func (c *session) returnToSavepoint(r *reader, rollsBack bool) error {
	if len(r.rest) > 1 {
		r.expect("savepoint")
	}
	name := r.savepointName()
	if err := r.end(); err != nil {
		return err
	}
	t := &c.transaction
	if !t.isBlock {
		return errNoBlock("a savepoint")
	}
	for i, s := range slices.Backward(t.savepoints) {
		if s.name != name {
			continue
		}
		t.savepoints = t.savepoints[:i]
		if rollsBack {
			c.rollBackTo(s)
		}
		return nil
	}
	return sqlstate.Errorf(sqlstate.InvalidSavepoint, "savepoint %q does not exist, or is not among the last %d", name, savepointsMax)
}

func (c *session) rollBackTo(s savepoint) {
	for name, p := range c.portals {
		if p.number > s.portalsBefore {
			c.closePortal(name)
		}
	}
	c.settings.settingsState = s.settings
	c.transaction.savepoints = append(c.transaction.savepoints, s)
}

// change sets a setting for a statement of the client.
func (c *session) change(name, value string, isLocal bool) error {
	before := c.settings.settingsState
	if err := c.settings.set(name, value, isLocal); err != nil {
		return err
	}
	isSettled := c.transaction.hasQueried || len(c.transaction.savepoints) > 0
	if isSettled && c.settings.current[isolation] != before.current[isolation] {
		c.settings.settingsState = before
		return sqlstate.Errorf(sqlstate.ActiveTransaction, "SET TRANSACTION ISOLATION LEVEL must be called before any query or savepoint")
	}
	return nil
}
