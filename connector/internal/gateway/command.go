package gateway

// The statements that need no engine: transactions, settings, and those that are rejected.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/sqlstate"
)

// These lists only choose the message. An engine rejects whatever is not a SELECT.
var (
	writeKeywords = strings.Fields("insert update delete merge truncate create alter drop grant revoke comment vacuum analyze " +
		"reindex cluster refresh lock import checkpoint")
	unsupportedKeywords = strings.Fields("copy explain declare fetch move prepare execute listen notify do call attach detach " +
		"install load pragma use export")
	sessionKeywords = strings.Fields("begin start commit end rollback abort savepoint release set reset discard deallocate close unlisten")
)

// classify reports whether a statement is a query, or returns why it is rejected.
func classify(s dialect.Statement) (isQuery bool, _ error) {
	if s.At(0).Kind != dialect.Word {
		return len(s) > 0, nil
	}
	keyword := s[0].Value()
	switch {
	case slices.Contains(writeKeywords, keyword):
		return false, sqlstate.Errorf(sqlstate.ReadOnlyTransaction,
			//nyala:noremedy it lists the ways to write, and no row is wrong or missing
			"cannot execute %s, because the gateway is read-only: write through Kafka, a client or nyala load", strings.ToUpper(keyword))
	case slices.Contains(unsupportedKeywords, keyword):
		return false, sqlstate.Errorf(sqlstate.FeatureNotSupported, "%s is not supported: the gateway runs only queries",
			strings.ToUpper(keyword))
	}
	return !slices.Contains(sessionKeywords, keyword), nil
}

// wordsOf returns the values of some tokens, separated by spaces.
func wordsOf(s dialect.Statement) string {
	words := make([]string, len(s))
	for i, t := range s {
		words[i] = t.Value()
	}
	return strings.Join(words, " ")
}

var settingAliases = strings.NewReplacer("time zone", "timezone", "transaction isolation level", "transaction_isolation",
	"session authorization", "session_authorization")

func settingName(s dialect.Statement) string {
	return settingAliases.Replace(strings.ToLower(wordsOf(s)))
}

// showQuery returns the SELECT for a SHOW.
func (c *session) showQuery(s dialect.Statement) (string, error) {
	name := settingName(s[1:])
	switch value, ok := c.settings.current[name]; {
	case ok:
		return fmt.Sprintf("SELECT %s AS %s", dialect.Quote(value), dialect.QuoteName(name)), nil
	case name == "all":
		return "SELECT name, setting FROM pg_catalog.pg_settings ORDER BY name", nil
	case name == "tables":
		return "SELECT table_name AS name FROM information_schema.tables WHERE table_schema = 'main' ORDER BY name", nil
	}
	return "", unknownSetting(name)
}

// runCommand runs a statement that starts with one of sessionKeywords, and returns its tag.
func (c *session) runCommand(s dialect.Statement) (tag string, _ error) {
	keyword, rest := s[0].Value(), s[1:]
	tag = strings.ToUpper(keyword)
	switch keyword {
	case "begin", "start":
		if err := checkTransactionModes(rest); err != nil {
			return "", err
		}
		c.settings.begin()
		return "BEGIN", nil
	case "commit", "end":
		return "COMMIT", c.endTransaction(rest, true)
	case "rollback", "abort":
		if rest.At(0).Is("to") { // a savepoint has no writes to undo
			return tag, nil
		}
		return "ROLLBACK", c.endTransaction(rest, false)
	case "set":
		return tag, c.set(rest)
	case "reset":
		return tag, c.reset(settingName(rest))
	case "deallocate":
		return c.deallocate(rest)
	case "close":
		return "CLOSE CURSOR", c.closeNamed(rest)
	case "discard":
		if wordsOf(rest) == "all" {
			c.closePortals()
			c.closeStatements()
			c.settings.resetAll()
			return "DISCARD ALL", nil
		}
	}
	return tag, nil // the session has no savepoints, plans, temporary tables or channels
}

func syntaxError(at dialect.Token) error {
	return sqlstate.Errorf(sqlstate.SyntaxError, "syntax error at or near %.100q", at.Text)
}

var transactionWords = strings.Fields("work transaction isolation level read committed uncommitted only write not deferrable ,")

func checkTransactionModes(modes dialect.Statement) error {
	for _, t := range modes {
		if t.Is("serializable") || t.Is("repeatable") || t.Is("snapshot") {
			return sqlstate.Errorf(sqlstate.FeatureNotSupported, "each statement sees the newest rows, so the isolation level must be "+
				`read committed: to read one instant repeatedly, name it, as in "events@2026-11-20T10:00:00Z"`)
		}
		if !slices.Contains(transactionWords, t.Value()) {
			return syntaxError(t)
		}
	}
	return nil
}

func (c *session) endTransaction(rest dialect.Statement, commits bool) error {
	if !slices.Contains([]string{"", "work", "transaction"}, wordsOf(rest)) {
		return syntaxError(rest[0])
	}
	c.settings.end(commits)
	c.closePortals()
	return nil
}

// set runs what follows SET.
func (c *session) set(s dialect.Statement) error {
	isLocal := s.At(0).Is("local")
	if isLocal || s.At(0).Is("session") {
		s = s[1:]
	}
	var name string
	switch first, second := s.At(0), s.At(1); {
	case first.Is("transaction"):
		return checkTransactionModes(s)
	case first.Is("characteristics") && second.Is("as"):
		return checkTransactionModes(s[2:])
	case first.Is("time") && second.Is("zone"):
		name, s = "timezone", s[2:]
	case first.Is("names"):
		name, s = "client_encoding", s[1:]
	case first.Is("schema"):
		name, s = "search_path", s[1:]
	case second.Is("=") || second.Is("to"):
		name, s = settingName(s[:1]), s[2:]
	default:
		return sqlstate.Errorf(sqlstate.SyntaxError, "SET %.100s is not supported: write SET name = value", s)
	}
	if len(s) == 1 && (s[0].Is("default") || s[0].Is("local")) {
		return c.settings.set(name, c.settings.initial[name], isLocal)
	}
	return c.settings.set(name, strings.ReplaceAll(wordsOf(s), " ,", ","), isLocal)
}

func (c *session) reset(name string) error {
	if name == "all" {
		c.settings.resetAll()
		return nil
	}
	return c.settings.set(name, c.settings.initial[name], false)
}

func (c *session) deallocate(s dialect.Statement) (tag string, _ error) {
	last := s.At(len(s) - 1)
	if last.Is("all") {
		c.closeStatements()
		return "DEALLOCATE ALL", nil
	}
	_, err := c.statementNamed(last.Value())
	c.closeStatement(last.Value())
	return "DEALLOCATE", err
}

func (c *session) closeNamed(s dialect.Statement) error {
	if s.At(0).Is("all") {
		c.closePortals()
		return nil
	}
	_, err := c.portalNamed(wordsOf(s))
	c.closePortal(wordsOf(s))
	return err
}
