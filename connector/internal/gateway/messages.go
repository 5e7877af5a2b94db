package gateway

// The messages of the simple and the extended query protocol.

import (
	"context"
	"math"
	"slices"
	"sync"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/sqlstate"
)

func (c *session) handle(message pgproto3.FrontendMessage) error {
	switch m := message.(type) {
	case *pgproto3.Query:
		return c.handleQuery(m.String)
	case *pgproto3.Parse:
		return c.handleParse(m)
	case *pgproto3.Bind:
		return c.handleBind(m)
	case *pgproto3.Describe:
		if m.ObjectType == 'S' {
			return c.describeStatement(m.Name)
		}
		return c.describePortal(m.Name)
	case *pgproto3.Execute:
		return c.execute(m.Portal, int(m.MaxRows))
	case *pgproto3.Close:
		if m.ObjectType == 'S' {
			c.closeStatement(m.Name)
		} else {
			c.closePortal(m.Name)
		}
		c.send(&pgproto3.CloseComplete{})
	case *pgproto3.Flush:
		c.pauseCursors()
		c.flush()
	case *pgproto3.CopyData, *pgproto3.CopyDone, *pgproto3.CopyFail: // a client may send them before it sees that COPY has failed
	default:
		c.end(sqlstate.Errorf(sqlstate.ProtocolViolation, "the message %T is not supported", message))
	}
	return nil
}

// reserveTokens waits until the tokens of a long text fit in the gateway's memory, where they take
// over a hundred times its size. The caller drops them, and calls release, before it waits for an
// engine or for its client.
func (c *session) reserveTokens(text string) (release func()) {
	if len(text) <= briefBytesMax || c.hasReservedTokens { // a session must not wait for itself
		return func() {}
	}

	size := int64(min(len(text), messageBytesMax))
	_ = c.server.tokenizing.Acquire(context.Background(), size) // fails only if the context ends
	c.hasReservedTokens = true
	return sync.OnceFunc(func() {
		c.hasReservedTokens = false
		c.server.tokenizing.Release(size)
	})
}

func split(text string) ([]dialect.Statement, error) {
	if !utf8.ValidString(text) {
		return nil, sqlstate.Errorf(sqlstate.CharacterNotInEncoding, "the statement is not valid UTF-8: save it in that encoding")
	}
	statements, err := dialect.Split(text)
	if err != nil {
		return nil, sqlstate.Errorf(sqlstate.SyntaxError, "%v", err)
	}
	return statements, nil
}

// handleQuery runs each statement of a text in the unnamed portal, up to the first error.
func (c *session) handleQuery(text string) error {
	statements, err := c.splitTexts(text)
	if err != nil {
		return err
	}
	if len(statements) == 0 {
		c.send(&pgproto3.EmptyQueryResponse{})
	}
	c.hasManyStatements = len(statements) > 1
	defer func() {
		c.hasManyStatements = false
		c.closePortal("")
	}()
	for _, text := range statements {
		if err := c.runSimple(text); err != nil {
			return err
		}
	}
	return nil
}

// splitTexts returns the statements of a text without their tokens, which must not be kept while they run.
func (c *session) splitTexts(text string) (texts []string, _ error) {
	defer c.reserveTokens(text)()
	statements, err := split(text)
	for _, tokens := range statements {
		texts = append(texts, tokens.String())
	}
	return texts, err
}

func (c *session) simplePortal(text string) (*portal, error) {
	defer c.reserveTokens(text)()
	tokens, err := tokensOf(text)
	if err != nil {
		return nil, err
	}
	if n := tokens.Parameters(); n > 0 {
		return nil, sqlstate.Errorf(sqlstate.UndefinedParameter, "there is no parameter $%d", n)
	}
	s, err := prepare(tokens, nil)
	if err != nil {
		return nil, err
	}
	return &portal{statement: s, wrapping: s.wrapping, formats: c.declaredFormats(tokens)}, nil
}

func (c *session) runSimple(text string) error {
	p, err := c.simplePortal(text)
	if err != nil {
		return err
	}
	if err := c.addPortal("", p); err != nil {
		return err
	}

	columns, err := c.columnsOf(p)
	if err != nil {
		return err
	}
	if columns != nil {
		c.sendColumns(columns, p.formats)
	}
	return c.execute("", 0)
}

func (c *session) handleParse(m *pgproto3.Parse) error {
	if m.Name == "" {
		c.closeStatement("")
	}
	release := c.reserveTokens(m.Query)
	defer release()
	statements, err := split(m.Query)
	if err != nil {
		return err
	}
	if len(statements) > 1 {
		return sqlstate.Errorf(sqlstate.SyntaxError, "cannot insert multiple commands into a prepared statement")
	}
	tokens := slices.Concat(statements...)
	if tokens.Parameters() > math.MaxUint16 {
		return sqlstate.Errorf(sqlstate.ProgramLimitExceeded, "a statement can have at most %d parameters", math.MaxUint16)
	}
	s, err := prepare(tokens, m.ParameterOIDs)
	release()
	if err != nil {
		return err
	}
	if err := c.addStatement(m.Name, s); err != nil {
		return err
	}
	c.send(&pgproto3.ParseComplete{})
	return nil
}

func (c *session) handleBind(m *pgproto3.Bind) error {
	s, err := c.statementNamed(m.PreparedStatement)
	if err != nil {
		return err
	}
	if len(m.Parameters) != len(s.parameters) {
		return sqlstate.Errorf(sqlstate.ProtocolViolation, "got %d parameters, want %d", len(m.Parameters), len(s.parameters))
	}
	if err := formats(m.ParameterFormatCodes).check(len(m.Parameters)); err != nil {
		return err
	}
	p := &portal{statement: s, wrapping: s.wrapping, formats: slices.Clone(m.ResultFormatCodes)}
	if s.isQuery {
		p.arguments, err = c.bind(s, m.ParameterFormatCodes, m.Parameters)
	} else {
		p.values, err = settingValues(m.Parameters)
	}
	if err != nil {
		return err
	}
	if err := c.addPortal(m.DestinationPortal, p); err != nil {
		return err
	}
	c.send(&pgproto3.BindComplete{})
	return nil
}

// formats says which values are text and which are binary. It has no code, one for all values, or one for each.
type formats []int16

func (f formats) of(i int) int16 {
	if len(f) == 0 {
		return pgtype.TextFormatCode
	}
	return f[min(i, len(f)-1)]
}

func (f formats) check(values int) error {
	if len(f) > 1 && len(f) != values {
		return sqlstate.Errorf(sqlstate.ProtocolViolation, "got %d format codes, want %d", len(f), values)
	}
	for _, code := range f {
		if code != pgtype.TextFormatCode && code != pgtype.BinaryFormatCode {
			return sqlstate.Errorf(sqlstate.ProtocolViolation, "got the format code %d, want 0 or 1", code)
		}
	}
	return nil
}
