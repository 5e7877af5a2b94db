package gateway

// The start of a connection: TLS, the token and the first settings. A request to cancel also arrives this way.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"nyala/connector/api"
	"nyala/connector/internal/gateway/sqlstate"
)

const (
	databaseName     = "nyala"
	loginTimeout     = 15 * time.Second
	passwordBytesMax = 64 << 10 // a JWT can list many groups
	protocolOption   = "_pq_."  // the prefix of a startup parameter that extends the protocol
)

// cancelKey is the secret with which another connection cancels a session's statement. Both parts are random.
type cancelKey struct {
	process uint32
	secret  string
}

func newCancelKey() cancelKey {
	var random [8]byte
	rand.Read(random[:])
	return cancelKey{binary.BigEndian.Uint32(random[:]) & math.MaxInt32, string(random[4:])}
}

// logIn returns errClientLeft for a connection that needs no response.
func (c *session) logIn() error {
	late := time.AfterFunc(loginTimeout, func() { c.end(errClientLeft) })
	defer late.Stop()
	startup, err := c.receiveStartup()
	if err != nil {
		return err
	}
	err = c.admit(startup)
	if err != nil && err != errClientLeft {
		c.server.metrics.failedLogins.Inc()
		c.server.options.Logger.Info("login rejected", "address", c.input.conn.RemoteAddr().String(), "error", err)
	}
	return err
}

func (c *session) hasTLS() bool {
	_, ok := c.input.conn.(*tls.Conn)
	return ok
}

// receiveStartup negotiates the encryption. A client may request GSSAPI and then TLS before it starts.
func (c *session) receiveStartup() (*pgproto3.StartupMessage, error) {
	for range 3 {
		message, err := c.receivePacket()
		if err != nil {
			return nil, sqlstate.Errorf(sqlstate.ProtocolViolation, "this port speaks version 3 of PostgreSQL's protocol: %v", err)
		}
		switch m := message.(type) {
		case *pgproto3.StartupMessage:
			return m, nil
		case *pgproto3.CancelRequest:
			c.server.cancel(cancelKey{m.ProcessID, string(m.SecretKey)})
			return nil, errClientLeft
		}
		_, wantsTLS := message.(*pgproto3.SSLRequest)
		if wantsTLS && c.server.certificate != nil && !c.hasTLS() {
			c.output = append(c.output, 'S')
			c.flush()
			c.use(tls.Server(c.input.conn, c.server.certificate.config()))
		} else {
			c.output = append(c.output, 'N')
			c.flush()
		}
	}
	return nil, sqlstate.Errorf(sqlstate.ProtocolViolation, "too many requests for encryption")
}

// receivePacket reads a message from before the login. It takes any later minor version of the protocol for 3.2, which is the only
// one that pgproto3 accepts, and which negotiateVersion declines like all others.
func (c *session) receivePacket() (pgproto3.FrontendMessage, error) {
	var header [8]byte
	if _, err := io.ReadFull(c.input, header[:]); err != nil {
		return nil, err
	}
	length, version := binary.BigEndian.Uint32(header[:]), binary.BigEndian.Uint32(header[4:])
	if version>>16 == 3 && version != pgproto3.ProtocolVersion30 {
		binary.BigEndian.PutUint32(header[4:], pgproto3.ProtocolVersion32)
	}
	packet := io.MultiReader(bytes.NewReader(header[:]), io.LimitReader(c.input, int64(length)-int64(len(header))))
	return pgproto3.NewBackend(packet, nil).ReceiveStartupMessage()
}

func (s *Server) cancel(key cancelKey) {
	if other := s.sessionWith(key); other != nil {
		if running := other.running.Load(); running != nil {
			running.cancel(errCancelled)
		}
	}
}

func (c *session) admit(startup *pgproto3.StartupMessage) error {
	c.negotiateVersion(startup)
	if c.server.certificate != nil && !c.hasTLS() {
		return sqlstate.Errorf(sqlstate.InvalidAuthorization, "the gateway requires TLS: connect with sslmode=verify-full")
	}
	if c.server.cluster.IsSecured() {
		if err := c.receiveToken(); err != nil {
			return err
		}
	}
	rights, err := c.checkToken(c.ctx)
	if err != nil {
		return err
	}
	user, database := startup.Parameters["user"], startup.Parameters["database"]
	if !slices.Contains([]string{databaseName, "", user}, database) { // a client's default is the user's name
		return sqlstate.Errorf(sqlstate.InvalidCatalogName, "database %.100q does not exist: connect to %s", database, databaseName)
	}
	c.user = fieldText(cmp.Or(rights.User, user))
	if c.settings, err = newSettings(&c.server.options, c.user, startup.Parameters); err != nil {
		return err
	}
	if err := c.server.register(c); err != nil {
		return err
	}
	c.send(&pgproto3.AuthenticationOk{})
	c.send(&pgproto3.BackendKeyData{ProcessID: c.key.process, SecretKey: []byte(c.key.secret)})
	return nil
}

// negotiateVersion tells a newer client to use version 3.0 without extensions.
func (c *session) negotiateVersion(startup *pgproto3.StartupMessage) {
	var extensions []string
	for _, name := range slices.Sorted(maps.Keys(startup.Parameters)) {
		if strings.HasPrefix(name, protocolOption) {
			extensions = append(extensions, name)
			delete(startup.Parameters, name)
		}
	}
	if startup.ProtocolVersion != pgproto3.ProtocolVersion30 || extensions != nil {
		c.send(&pgproto3.NegotiateProtocolVersion{NewestMinorProtocol: pgproto3.ProtocolVersion30, UnrecognizedOptions: extensions})
	}
}

// receiveToken requests the password as it is, because the nodes need the token itself.
func (c *session) receiveToken() error {
	if !c.hasTLS() {
		return errNeedsTLS
	}
	c.send(&pgproto3.AuthenticationCleartextPassword{})
	c.flush()
	message, err := c.backend.Receive()
	if err != nil {
		return errClientLeft // psql hangs up here, prompts for the password, and connects again
	}
	password, ok := message.(*pgproto3.PasswordMessage)
	if !ok {
		return sqlstate.Errorf(sqlstate.ProtocolViolation, "got another message, want the password")
	}
	c.token = strings.TrimSpace(password.Password)
	if strings.ContainsFunc(c.token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return sqlstate.Errorf(sqlstate.InvalidPassword, "the password must be a Nyala token and nothing else")
	}
	return nil
}

// checkToken requests the token's current rights from a node.
func (c *session) checkToken(ctx context.Context) (rights api.Session, _ error) {
	err := c.server.cluster.Get(ctx, c.token, "/api/v1/session", &rights)
	if sqlstate.Of(err) == sqlstate.InvalidPassword {
		err = sqlstate.Errorf(sqlstate.InvalidPassword, "the password must be a valid Nyala token: %v", err)
	}
	return rights, err
}
