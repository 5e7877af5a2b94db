package gateway

// A client's connection, and its loop of messages.

import (
	"cmp"
	"context"
	"errors"
	"net"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"nyala/connector/internal/gateway/pgvalue"
	"nyala/connector/internal/gateway/relay"
	"nyala/connector/internal/gateway/sqlstate"
)

const (
	messageBytesMax = 1 << 20          // of a statement's text, and of its parameters
	flushBytes      = 64 << 10         // output is sent at this size, even if the client has not requested it
	idleTimeout     = 10 * time.Minute // how long a client may leave a result unread, which takes space in the spool
)

var (
	errClientLeft = sqlstate.Errorf(sqlstate.QueryCanceled, "the connection was closed")
	errCancelled  = sqlstate.Errorf(sqlstate.QueryCanceled, "canceling statement due to user request")
)

// session is one connection. Its goroutine owns all fields, except for running.
type session struct {
	server *Server
	ctx    context.Context // ends with the connection
	end    context.CancelCauseFunc

	input   *input
	backend *pgproto3.Backend // parses the input
	output  []byte            // messages that have not been sent yet
	codec   *pgvalue.Codec

	hasReservedTokens bool // from reserveTokens to its release

	key     cancelKey
	running atomic.Pointer[cursor] // what a request to cancel applies to, or nil

	token, user string // user is the token's name, or else the name that the client has sent
	settings    settings

	statements map[string]*statement
	portals    map[string]*portal

	transaction       transaction
	timeline          relay.Timeline
	portalsAdded      int  // since the login, by which a transaction knows its own
	hasManyStatements bool // the current message has, which makes them a transaction block

	dataRow pgproto3.DataRow // reused, so that a row allocates nothing
}

func (s *Server) newSession(ctx context.Context, conn net.Conn) *session {
	c := &session{server: s, key: newCancelKey(), statements: map[string]*statement{}, portals: map[string]*portal{}}
	c.ctx, c.end = context.WithCancelCause(ctx)
	c.use(conn)
	return c
}

// serve runs a connection to its end. It calls loginEnded once.
func (s *Server) serve(ctx context.Context, conn net.Conn, loginEnded func()) {
	c := s.newSession(ctx, conn)
	loginEnded = sync.OnceFunc(loginEnded)
	var reading sync.WaitGroup
	// The second lets the last error reach the client.
	stopAborting := context.AfterFunc(c.ctx, func() { _ = conn.SetDeadline(time.Now().Add(time.Second)) })
	defer func() {
		if cause := recover(); cause != nil { // as in net/http, one client must not end the others
			s.options.Logger.Error("connection panicked", "panic", cause, "stack", string(debug.Stack()))
		}
		stopAborting()
		c.end(errClientLeft)
		c.closePortals()
		c.input.conn.Close()
		reading.Wait()
		s.unregister(c)
		loginEnded()
	}()

	err := c.logIn()
	loginEnded()
	if err == nil {
		c.input.chunks = make(chan []byte, chunksMax)
		reading.Go(func() {
			c.input.readAhead(c.ctx)
			c.end(errClientLeft)
		})
		err = c.run()
	}
	if err != nil && err != errClientLeft {
		c.sendError("FATAL", err)
		c.flush()
	}
}

// use discards what has been read from the previous connection, because bytes from before a TLS handshake are not
// trustworthy.
func (c *session) use(conn net.Conn) {
	c.input = &input{conn: conn}
	c.backend = pgproto3.NewBackend(c.input, nil)
	c.backend.SetMaxBodyLen(passwordBytesMax)
}

// run handles messages until the client leaves, or until an error that ends the connection.
func (c *session) run() error {
	c.codec = pgvalue.NewCodec()
	c.backend.SetMaxBodyLen(messageBytesMax)
	c.reportReady()
	hasFailed := false // after an error, the protocol discards the messages up to a Sync
	for c.ctx.Err() == nil {
		message, err := c.backend.Receive()
		if err != nil {
			return cmp.Or(context.Cause(c.ctx), receiveError(err))
		}
		c.input.interrupt, c.input.idle = nil, nil
		switch message.(type) {
		case *pgproto3.Terminate:
			return nil
		case *pgproto3.Sync:
			hasFailed = false
			c.reportReady()
		default:
			if !hasFailed {
				hasFailed = !c.respond(message)
			}
		}
	}
	return context.Cause(c.ctx)
}

func receiveError(err error) error {
	if long, ok := errors.AsType[*pgproto3.ExceededMaxBodyLenErr](err); ok {
		return sqlstate.Errorf(sqlstate.ProgramLimitExceeded, "the message is too long: got %d bytes, want at most %d",
			long.ActualBodyLen, long.MaxExpectedBodyLen)
	}
	if sqlstate.Of(err) == sqlstate.InternalError {
		return sqlstate.Errorf(sqlstate.ProtocolViolation, "invalid message: %v", err)
	}
	return err
}

// respond handles a message, and reports whether the next one may be handled too.
func (c *session) respond(message pgproto3.FrontendMessage) bool {
	err := c.handle(message)
	c.running.Store(nil)
	if c.ctx.Err() != nil {
		return false // run reports the cause
	}
	if err != nil {
		if !c.transaction.isBlock {
			c.endTransaction(false)
		}
		c.sendError("ERROR", err)
		c.flush()
	}
	if _, isSimple := message.(*pgproto3.Query); isSimple {
		c.reportReady()
		return true
	}
	return err == nil
}

// reportReady ends a request. Without BEGIN, that also commits its transaction.
func (c *session) reportReady() {
	status := byte('T')
	if !c.transaction.isBlock {
		status = 'I'
		c.endTransaction(true)
	}
	c.input.idle = c.idleDeadline()
	if hasCursors := c.pauseCursors(); !hasCursors {
		c.input.interrupt = c.server.stopping
	}
	for _, changed := range c.settings.takeChanges() {
		c.send(&changed)
	}
	c.send(&pgproto3.ReadyForQuery{TxStatus: status})
	c.flush()
}

// send queues a message. If that or a flush fails, the session ends, and nothing follows the missing message.
func (c *session) send(message pgproto3.BackendMessage) {
	output, err := message.Encode(c.output)
	if err != nil {
		c.hangUp()
		return
	}
	c.output = output
	if len(c.output) >= flushBytes {
		c.flush()
	}
}

func (c *session) flush() {
	if len(c.output) == 0 {
		return
	}
	conn := c.input.conn
	stalled := time.AfterFunc(idleTimeout, func() { c.end(errIdle) })
	_, err := conn.Write(c.output)
	stalled.Stop()
	if err != nil {
		c.hangUp()
	}
	c.output = c.output[:0]
	if cap(c.output) > 4*flushBytes {
		c.output = nil
	}
}

func (c *session) hangUp() {
	c.end(errClientLeft)
	c.input.conn.Close()
}

func (c *session) sendError(severity string, err error) {
	response := pgproto3.ErrorResponse{
		Severity: severity, SeverityUnlocalized: severity, Code: string(sqlstate.Of(err)), Message: fieldText(err.Error()),
	}
	if err == errColumnsChanged {
		response.Routine = "RevalidateCachedQuery" // by which JDBC and asyncpg know to prepare the statement again
	}
	c.send(&response)
}

func (c *session) sendWarning(err error) {
	code := sqlstate.Of(err)
	if code == sqlstate.InternalError {
		code = sqlstate.Warning
	} else if c.settings.current["client_min_messages"] == "error" { // which never hides that results are stale
		return
	}
	c.send(&pgproto3.NoticeResponse{
		Severity: "WARNING", SeverityUnlocalized: "WARNING", Code: string(code), Message: fieldText(err.Error()),
	})
}

// fieldText makes any text fit for a field of a message, which ends at a zero byte.
func fieldText(text string) string {
	return strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", `\0`), "?")
}
