package gateway

import (
	"bytes"
	"net"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"
)

// recordedConn has all its input from the start.
type recordedConn struct {
	net.Conn
	in  *bytes.Reader
	out bytes.Buffer
}

func (c *recordedConn) Read(p []byte) (int, error)  { return c.in.Read(p) }
func (c *recordedConn) Write(p []byte) (int, error) { return c.out.Write(p) }
func (c *recordedConn) Close() error                { return nil }
func (c *recordedConn) RemoteAddr() net.Addr        { return &net.TCPAddr{} }

// checkSession runs a session without reading ahead, so that the end of the input cancels nothing. A panic fails the
// test, and so does output that is not a sequence of messages.
func checkSession(t *testing.T, s *Server, input []byte) {
	conn := &recordedConn{in: bytes.NewReader(input)}
	c := s.newSession(t.Context(), conn)
	defer s.unregister(c)
	err := c.logIn()
	if err == nil {
		err = c.run()
	}
	if err != nil {
		c.sendError("FATAL", err)
	}
	c.send(&pgproto3.CopyDone{}) // marks the end
	c.flush()
	frontend := pgproto3.NewFrontend(bytes.NewReader(bytes.TrimLeft(conn.out.Bytes(), "N")), nil) // N declines encryption
	for {
		message, err := frontend.Receive()
		if err != nil {
			t.Fatalf("%v in %q", err, &conn.out)
		}
		if _, isEnd := message.(*pgproto3.CopyDone); isEnd {
			return
		}
	}
}

func FuzzStartup(f *testing.F) {
	f.Add(encode(&pgproto3.GSSEncRequest{}, &pgproto3.SSLRequest{}, startup("options", `-c TimeZone=GMT-02:00 --search-path=main,\ system`)))
	f.Add(encode(startup("statement_timeout", "1min", "_pq_.a", "b")))
	f.Add(encode(&pgproto3.CancelRequest{SecretKey: []byte("abcd")}))
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"))
	s := serverWithoutDuckDB(f, &emptyNode{})
	f.Fuzz(func(t *testing.T, input []byte) { checkSession(t, s, input) })
}

func FuzzMessages(f *testing.F) {
	for _, query := range []string{"select $1, $2", "commit", "show time zone", "", "fetch 2 c", "copy (select $1, $2) to stdout",
		"declare c cursor with hold for select $1, $2", "select set_config($2, $2, $1)"} {
		f.Add(encode(
			&pgproto3.Parse{Name: "s", Query: query, ParameterOIDs: []uint32{pgtype.Int4OID, 0}},
			&pgproto3.Bind{PreparedStatement: "s", ParameterFormatCodes: []int16{1}, Parameters: [][]byte{{0, 0, 0, 1}, nil}},
			&pgproto3.Describe{ObjectType: 'P'}, &pgproto3.Execute{MaxRows: 1}, &pgproto3.Flush{}, &pgproto3.Sync{},
			&pgproto3.Describe{ObjectType: 'S', Name: "s"}, &pgproto3.Close{ObjectType: 'S', Name: "s"}, &pgproto3.Terminate{},
		))
	}
	s := serverWithoutDuckDB(f, &emptyNode{})
	f.Fuzz(func(t *testing.T, input []byte) { checkSession(t, s, append(encode(startup()), input...)) })
}

func FuzzCommands(f *testing.F) {
	for _, c := range commands {
		f.Add(c[0])
	}
	s := serverWithoutDuckDB(f, &emptyNode{})
	f.Fuzz(func(t *testing.T, text string) { checkSession(t, s, encode(startup(), &pgproto3.Query{String: text})) })
}
