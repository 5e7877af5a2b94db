package gateway

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
)

func TestUnreadRowsAreDiscardedAfterALongPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serverWithoutDuckDB(t, &emptyNode{})
		c := s.newSession(t.Context(), &recordedConn{})
		c.settings, _ = newSettings(&s.options, "ana", nil)
		cur := c.newCursor(&statement{})
		defer cur.close()

		// This is a cursor whose engine has ended.
		cur.timeout.Stop()
		cur.result = &result{abandon: func() {}, spool: s.spools.NewSpool(), drained: make(chan struct{})}
		close(cur.result.drained)
		if err := cur.result.spool.Write(t.Context(), []byte(",a\n,b\n,c\n"), nil); err != nil {
			t.Fatal(err)
		}
		cur.result.spool.End(io.EOF)

		afterPause := func(pause time.Duration) ([][]byte, error) {
			cur.awaitClient()
			time.Sleep(pause)
			synctest.Wait()
			if err := cur.resume(); err != nil {
				return nil, err
			}
			return cur.next()
		}
		for _, want := range []string{"a", "b"} {
			if row, err := afterPause(idleTimeout - time.Second); err != nil || string(row[0]) != want {
				t.Fatalf("got %q, %v, want %s", row, err, want)
			}
		}
		if row, err := afterPause(idleTimeout); err != errIdle || s.spools.Stats().Bytes != 0 {
			t.Errorf("got %q, %v, and the spool %+v", row, err, s.spools.Stats())
		}
	})
}

func TestClientThatReadsNothingLosesItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serverWithoutDuckDB(t, &emptyNode{})
		if _, err := logIn(t, s).conn.Write(encode(&pgproto3.Query{String: "show timezone"})); err != nil {
			t.Fatal(err)
		}
		time.Sleep(idleTimeout + time.Minute)
		if got := s.sessionCount(); got != 0 {
			t.Errorf("got %d sessions", got)
		}
	})
}

func TestLongStatementsAreTokenizedInTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serverWithoutDuckDB(t, &emptyNode{})
		long := "set application_name = 'a'" + strings.Repeat(" ", briefBytesMax)
		for want, messages := range map[string][]pgproto3.FrontendMessage{
			"SET I":           {&pgproto3.Query{String: long}},
			"ParseComplete I": {&pgproto3.Parse{Query: long}, &pgproto3.Sync{}},
		} {
			began := time.Now()
			time.AfterFunc(time.Second, s.newSession(t.Context(), nil).reserveTokens(strings.Repeat(" ", messageBytesMax)))
			c := logIn(t, s)
			c.want("SET I", &pgproto3.Query{String: "set application_name = 'a'"})
			short := time.Since(began)
			c.want(want, messages...)
			if short != 0 || time.Since(began) != time.Second {
				t.Errorf("the short statement took %s, and the long one %s", short, time.Since(began))
			}
		}
		logIn(t, s).want("54000 I", &pgproto3.Query{String: "set search_path = a" + strings.Repeat(",a", commandTokensMax)})
	})
}
