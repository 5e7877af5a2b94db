package gateway

import (
	"encoding/binary"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
)

func (c *testClient) wantFor(text, want string) {
	c.t.Helper()
	c.want(want, &pgproto3.Query{String: text})
}

func TestSavepointsUndoSettings(t *testing.T) {
	c := logIn(t, serverWithoutDuckDB(t, &emptyNode{}))
	c.wantFor("begin; savepoint a; set time zone 'Asia/Tokyo'; rollback to a; release b", "BEGIN SAVEPOINT SET ROLLBACK 3B001 T")
	c.wantFor("set transaction isolation level serializable", "25001 T")
	c.exchange(&pgproto3.Query{String: strings.Repeat("savepoint b;", savepointsMax)})
	c.wantFor("rollback to b; rollback to a", "ROLLBACK 3B001 T")
}

func TestIdleTransactionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := logIn(t, serverWithoutDuckDB(t, &emptyNode{}))
		c.wantFor("set idle_in_transaction_session_timeout = '10s'", "SET I")
		time.Sleep(11 * time.Second)
		c.wantFor("begin", "BEGIN T")
		time.Sleep(9 * time.Second)
		c.wantFor("savepoint a", "SAVEPOINT T")
		time.Sleep(11 * time.Second)
		c.want("25P03 closed", &pgproto3.Sync{})
	})
}

func TestLowerStatementTimeoutApplies(t *testing.T) {
	o := &Options{Timeout: time.Minute}
	for value, want := range map[string]time.Duration{
		"600000": time.Minute, "1d": time.Minute, "1e30": time.Minute, "0": time.Minute, "1.5 s": 1500 * time.Millisecond,
		"0m30s": 30 * time.Second, "1us": time.Millisecond,
	} {
		s, err := newSettings(o, "ana", map[string]string{"statement_timeout": value})
		if err != nil || s.timeout() != want {
			t.Errorf("%s: got %s, %v, want %s", value, s.timeout(), err, want)
		}
	}
}

func TestLaterMinorVersionsAreNegotiated(t *testing.T) {
	s := serverWithoutDuckDB(t, &emptyNode{})
	for version, want := range map[uint32]string{
		3<<16 + 1:    "NegotiateProtocolVersion AuthenticationOk BackendKeyData UTC I",
		3<<16 + 9999: "NegotiateProtocolVersion AuthenticationOk BackendKeyData UTC I",
		4 << 16:      "08P01 closed",
	} {
		c, packet := dial(t, s), encode(startup())
		binary.BigEndian.PutUint32(packet[4:], version)
		go c.conn.Write(packet)
		if got := c.responses(); got != want {
			t.Errorf("version %x: got %q, want %q", version, got, want)
		}
	}
}
