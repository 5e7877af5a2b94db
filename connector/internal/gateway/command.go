package gateway

// The statements that need no engine: transactions, settings, and those that are rejected.

import (
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/sqlstate"
)

// These lists only choose the message. An engine rejects whatever is not a SELECT.
var (
	writeKeywords = strings.Fields("insert update delete merge truncate create alter drop grant revoke comment vacuum analyze " +
		"reindex cluster refresh lock import checkpoint")
	unsupportedKeywords = strings.Fields("prepare execute listen notify do call attach detach install load pragma use export")
	sessionKeywords     = strings.Fields("begin start commit end rollback abort savepoint release set reset show discard deallocate " +
		"copy declare fetch move close unlisten")
)

// classify reports whether a statement is a query, or returns why it is rejected.
func classify(s dialect.Statement) (isQuery bool, _ error) {
	if s.At(0).Kind != dialect.Word {
		return len(s) > 0, nil
	}
	keyword := s[0].Value()
	switch {
	case slices.Contains(writeKeywords, keyword):
		return false, errReadOnly(strings.ToUpper(keyword))
	case slices.Contains(unsupportedKeywords, keyword):
		return false, sqlstate.Errorf(sqlstate.FeatureNotSupported, "%s is not supported: the gateway runs only queries",
			strings.ToUpper(keyword))
	}
	return !slices.Contains(sessionKeywords, keyword) && settingCallsIn(s) == nil, nil
}

func errReadOnly(what string) error {
	return sqlstate.Errorf(sqlstate.ReadOnlyTransaction,
		"cannot execute %s, because the gateway is read-only: write through Kafka, a client or nyala load", what)
}

// reply is the result of a command. Its values are text, whose binary format is the same.
type reply struct {
	rows [][]string // that have not been sent yet
	tag  string
}

// describedColumns returns the columns that a client is told for a statement, or nil. A query must have been described.
func (c *session) describedColumns(s *statement) ([]column, error) {
	if s.wrapping.hidesColumns() {
		return nil, nil
	}
	if s.wrapping.explanation != nil {
		return explanationColumns, nil
	}
	if s.isQuery {
		return s.columns, nil
	}
	tokens, err := tokensOf(s.text)
	switch keyword := tokens.At(0); {
	case keyword.Is("show"):
		columns, _, err := c.show(tokens)
		return columns, err
	case keyword.Is("select"):
		return settingCallsIn(tokens).columns(), nil
	case keyword.Is("fetch"):
		f, err := parseFetch(tokens)
		if err != nil || c.portals[f.cursor] == nil { // a client may prepare the FETCH first
			return nil, err
		}
		p, err := c.fetchedPortal(f)
		if err != nil {
			return nil, err
		}
		return p.columns, nil
	}
	return nil, err
}

// executeCommand runs the portal of a statement that is not a query. A later call sends the rows that exceed the limit.
func (c *session) executeCommand(p *portal, limit int) error {
	tokens, err := tokensOf(p.statement.text)
	switch keyword := tokens.At(0); {
	case err != nil, p.reply != nil, p.fetch != nil:
	case len(tokens) == 0:
		c.send(&pgproto3.EmptyQueryResponse{})
		return nil
	case keyword.Is("fetch"), keyword.Is("move"):
		p.fetch, err = parseFetch(tokens)
	default:
		p.reply, err = c.replyTo(tokens, p.values)
	}
	if err != nil {
		return err
	}
	if p.fetch != nil {
		return c.runFetch(p, limit)
	}

	for sent := 0; limit == 0 || sent < limit; sent++ {
		if len(p.reply.rows) == 0 {
			c.complete(p.reply.tag)
			return nil
		}
		var row pgproto3.DataRow
		for _, value := range p.reply.rows[0] {
			row.Values = append(row.Values, []byte(value))
		}
		c.send(&row)
		p.reply.rows = p.reply.rows[1:]
	}
	c.send(&pgproto3.PortalSuspended{})
	return nil
}

func (c *session) complete(tag string) { c.send(&pgproto3.CommandComplete{CommandTag: []byte(tag)}) }

// replyTo runs a command. values are those of its parameters.
func (c *session) replyTo(s dialect.Statement, values []string) (_ *reply, err error) {
	out := &reply{}
	switch {
	case s[0].Is("show"):
		out.tag = "SHOW"
		_, out.rows, err = c.show(s)
	case s[0].Is("select"):
		out.tag, out.rows = "SELECT 1", make([][]string, 1)
		out.rows[0], err = c.callSettings(settingCallsIn(s), values)
	default:
		out.tag, err = c.runCommand(s[0].Value(), &reader{rest: s[1:]})
	}
	if err != nil {
		return nil, err
	}
	return out, nil
}

// runCommand runs a command that returns no rows, and returns its tag.
func (c *session) runCommand(keyword string, r *reader) (tag string, _ error) {
	switch keyword {
	case "begin":
		return "BEGIN", c.begin(r)
	case "start":
		return "START TRANSACTION", c.begin(r)
	case "commit", "end":
		return "COMMIT", c.commitOrRollBack(r, true)
	case "rollback", "abort":
		return "ROLLBACK", c.commitOrRollBack(r, false)
	case "savepoint":
		return "SAVEPOINT", c.addSavepoint(r)
	case "release":
		return "RELEASE", c.returnToSavepoint(r, false)
	case "set":
		return "SET", c.set(r)
	case "reset":
		return "RESET", c.reset(r)
	case "deallocate":
		return c.deallocate(r)
	case "close":
		return c.closeNamed(r)
	case "discard":
		return c.discard(r)
	}
	return "UNLISTEN", nil // the session has no channels
}

// set runs what follows SET.
func (c *session) set(r *reader) error {
	if r.accept("session", "characteristics", "as", "transaction") {
		return c.setModes(r, defaultIsolation)
	}
	isLocal := r.accept("local")
	if !isLocal && !r.rest.At(1).Is("authorization") {
		r.accept("session")
	}
	if r.accept("transaction", "snapshot") {
		return sqlstate.Errorf(sqlstate.FeatureNotSupported, "SET TRANSACTION SNAPSHOT is not supported: to read one instant in several "+
			`connections, add it to the tables' names, as in "events@2026-11-20T10:00:00Z"`)
	}
	if r.accept("transaction") {
		c.warnWithoutBlock("SET TRANSACTION")
		return c.setModes(r, isolation)
	}

	name := r.assignedName()
	value := c.settings.initial[name]
	if !r.accept("default") && (name != "timezone" || !r.accept("local")) {
		value = r.settingValue()
	}
	if err := r.end(); err != nil {
		return err
	}
	if isLocal {
		c.warnWithoutBlock("SET LOCAL")
	}
	return c.change(name, value, isLocal)
}

func (c *session) warnWithoutBlock(what string) {
	if !c.hasBlock() {
		c.sendWarning(errNoBlock(what))
	}
}

// assignedName consumes a SET up to its value. Some settings have a syntax of their own, without = or TO.
func (r *reader) assignedName() string {
	switch {
	case r.accept("names"):
		return "client_encoding"
	case r.accept("schema"):
		return "search_path"
	}
	hasOwnSyntax := r.peek().Is("time") || r.peek().Is("session") || r.peek().Is("role")
	name := r.settingName()
	if !r.acceptAny("=", "to") && !hasOwnSyntax {
		r.fail(dialect.SyntaxError(r.peek()))
	}
	return name
}

// settingValue consumes a list of values, or the interval that is the offset of a time zone.
func (r *reader) settingValue() string {
	if r.accept("interval") {
		offset := r.text()
		r.accept("hour", "to", "minute")
		return "interval " + offset
	}
	values := []string{r.value()}
	for r.accept(",") {
		values = append(values, r.value())
	}
	return strings.Join(values, ", ")
}

func (c *session) reset(r *reader) error {
	name := r.settingName()
	if err := r.end(); err != nil {
		return err
	}
	if name == "all" {
		c.settings.resetAll()
		return nil
	}
	return c.change(name, c.settings.initial[name], false)
}

func (c *session) deallocate(r *reader) (tag string, _ error) {
	if len(r.rest) > 1 {
		r.expect("prepare")
	}
	if r.accept("all") {
		c.closeStatements()
		return "DEALLOCATE ALL", nil
	}
	name := r.name()
	if err := r.end(); err != nil {
		return "", err
	}
	_, err := c.statementNamed(name)
	c.closeStatement(name)
	return "DEALLOCATE", err
}

func (c *session) closeNamed(r *reader) (tag string, _ error) {
	if len(r.rest) == 1 && r.accept("all") {
		c.closePortals()
		return "CLOSE CURSOR ALL", nil
	}
	name := r.name()
	if err := r.end(); err != nil {
		return "", err
	}
	if c.portals[name] == nil {
		return "", errNoCursor(name)
	}
	c.closePortal(name)
	return "CLOSE CURSOR", nil
}

func (c *session) discard(r *reader) (tag string, _ error) {
	switch {
	case r.accept("all"):
		c.closePortals()
		c.closeStatements()
		c.settings.resetAll()
		return "DISCARD ALL", r.end()
	case r.acceptAny("temp", "temporary"): // the session has none of these
		return "DISCARD TEMP", r.end()
	case r.accept("plans"):
		return "DISCARD PLANS", r.end()
	}
	r.expect("sequences")
	return "DISCARD SEQUENCES", r.end()
}
