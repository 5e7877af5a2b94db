//go:build external

package postgres

// How statements share the engines, and the spool that frees them.

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"nyala/test/internal/rig"
)

const (
	starts  = "nyala_sql_engine_starts_total"
	waiting = "nyala_sql_statements_waiting"
	spooled = "nyala_sql_spool_bytes"

	largeRows = 100_000
	large     = "select i, repeat('x', 500 + i % 2) from range(100000) t(i)" // more than the sockets hold
	busy      = "select sleep_ms(600000) from range(1)"
)

// peakBytes returns the most memory that the gateway's own process has had.
func (g *gateway) peakBytes() int {
	status := rig.Must(os.ReadFile(fmt.Sprintf("/proc/%d/status", g.PID())))
	return rig.Must(strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]))) << 10
}

// pauseInLarge reads the first row of large. The result reads the others, and returns their error.
func (c *client) pauseInLarge() (resume func() error) {
	rows := c.PgConn().ExecParams(c.t.Context(), large, nil, nil, nil, nil)
	rows.NextRow()
	return func() error {
		count := 1
		for ; rows.NextRow(); count++ {
			if got := rows.Values(); string(got[0]) != strconv.Itoa(count) || len(got[1]) != 500+count%2 {
				c.t.Fatalf("got the row %q, want %d", got, count)
			}
		}
		if _, err := rows.Close(); err != nil {
			return err
		}
		return rig.Expect(count == largeRows, "got %d rows, want %d", count, largeRows)
	}
}

func TestLimitsAndZonesDoNotRestartEngines(t *testing.T) {
	g, c := startWithEvents(t, "--concurrency", "1")
	before := g.metric(starts)
	for _, sql := range []string{countInEngine, "from events", "from range(20000)"} {
		rig.Must(c.exchange(&pgproto3.Parse{Query: sql}, &pgproto3.Bind{}, &pgproto3.Execute{MaxRows: 1}, &pgproto3.Sync{}))
	}

	const hour = "select hour('2026-01-01 00:00:00Z'::timestamptz)"
	for hours := 1; hours <= 7; hours++ {
		other := connect(t, g.url())
		other.want(fmt.Sprintf("set time zone 'Etc/GMT-%d'; %s", hours, hour), fmt.Sprint(hours))
		c.want(hour, "0")
	}
	if got := g.metric(starts) - before; got != 0 {
		t.Errorf("DuckDB was started %v times", got)
	}

	// A large rest is not worth reading.
	engines := g.engines()
	rig.Must(c.exchange(&pgproto3.Parse{Query: endless}, &pgproto3.Bind{}, &pgproto3.Execute{MaxRows: 1}, &pgproto3.Sync{}))
	awaitEnded(t, engines)
	g.awaitMetric(spooled, 0)
}

func TestEachTokenKeepsItsEngine(t *testing.T) {
	g := startGateway(t, startSecured(t, rig.Options{Definition: twoTables}), "--concurrency", "1")
	var tokens []string
	for i := range 5 {
		tokens = append(tokens, g.cluster.NewToken(t, fmt.Sprint("user", i), "read:events"))
	}
	for _, token := range append(tokens, tokens...) {
		g.cluster.Await(t, "the new token", func() error { return g.logIn(g.urlWith(token)) })
		connect(t, g.urlWith(token)).want(countInEngine, "0")
	}
	g.awaitMetric(starts, 5)
}

func TestPausedClientsHoldNoEngine(t *testing.T) {
	g, c := startWithEvents(t, "--concurrency", "1", "--max-result", "64MiB")
	first, second := connect(t, g.url()).pauseInLarge(), connect(t, g.url()).pauseInLarge()
	cursor := connect(t, g.url())
	cursor.openCursor("select i, repeat('x', 500) from range(1000000000000) t(i)")
	c.want(countInEngine, "2")
	g.awaitMetric(running, 0)

	rig.Check(t, first())
	rig.Check(t, second())
	rig.Check(t, cursor.fetchRow()) // although the whole result is too large
	if _, err := cursor.exchange(&pgproto3.Execute{}, &pgproto3.Sync{}); !isError(err, "54000", "--max-result") {
		t.Errorf("the rest of an endless cursor: got %v", err)
	}
	g.awaitMetric(spooled, 0)
	if peak := g.peakBytes(); peak > 128<<20 {
		t.Errorf("the gateway has grown to %d MiB", peak>>20)
	}
}

func TestFullSpoolEndsOnlyAClientThatBlocksOthers(t *testing.T) {
	g, c := startWithEvents(t, "--concurrency", "1", "--max-spool", "2MiB")
	resume := connect(t, g.url()).pauseInLarge()
	g.awaitMetric("nyala_sql_spool_stalls_total", 1)
	rig.Check(t, resume())

	resume = connect(t, g.url()).pauseInLarge()
	c.want(countInEngine, "2")
	if err := resume(); !isError(err, "53100", "--max-spool") {
		t.Errorf("a client that has blocked another: got %v", err)
	}

	// Both remedies of the error work.
	rig.Check(t, c.pauseInLarge()())
	g = startGateway(t, g.cluster, "--concurrency", "1", "--max-spool", "100MiB")
	resume = connect(t, g.url()).pauseInLarge()
	connect(t, g.url()).want(countInEngine, "2")
	rig.Check(t, resume())
}

func TestLargeResultsNeedNoTemporaryFile(t *testing.T) {
	cluster, dir := startCluster(t, twoTables), t.TempDir()
	t.Setenv("TMPDIR", dir+"/missing")
	g := startGateway(t, cluster)
	if !strings.Contains(g.log(), "set TMPDIR") {
		t.Errorf("got no warning at the start:\n%s", g.log())
	}
	rig.Check(t, connect(t, g.url()).pauseInLarge()())

	rig.Check(t, os.Mkdir(dir+"/missing", 0o700))
	connect(t, g.url()).pauseInLarge()
	g.awaitMetric(running, 0)
}

func TestTimeLimitEndsWithTheEngine(t *testing.T) {
	g, c := startWithEvents(t)
	c.want("set statement_timeout = '2s'", "")
	c.openCursor("from range(10)")
	connect(t, g.url()).wantError("set statement_timeout = '2s'; "+busy, "57014", "timeout")
	rig.Check(t, c.fetchRow())
}

func TestHealthChecksDoNotWaitForQueries(t *testing.T) {
	g, c := startWithEvents(t, "--concurrency", "1")
	occupant := connect(t, g.url())
	endOccupant := occupant.begin(busy)
	c.want("set statement_timeout = '30s'; select 1", "1")

	// A long statement without a table loses the extra turn, and gets its result in a regular one.
	end := connect(t, g.url()).begin("select sleep_ms(3000)")
	c.want("select 1", "1")
	g.awaitMetric(waiting, 1)
	rig.Check(t, occupant.PgConn().CancelRequest(t.Context()))
	if err := endOccupant(); !isError(err, "57014", "user request") {
		t.Errorf("the cancelled statement: got %v", err)
	}
	rig.Check(t, end())
}

func TestWaitingStatementsTakeLittleMemory(t *testing.T) {
	t.Setenv("GOGC", "100")
	g, c := startWithEvents(t, "--concurrency", "1")
	c.begin(busy)
	const count = 12
	sql := "select count(*) from events where id in (1" + strings.Repeat(",1", 500_000) + ")"
	for i := range count {
		frontend := connect(t, g.url()).PgConn().Frontend()
		if i%2 == 0 {
			frontend.Send(&pgproto3.Query{String: sql})
		} else {
			frontend.Send(&pgproto3.Parse{Query: sql})
			frontend.Send(&pgproto3.Describe{ObjectType: 'S'})
		}
		rig.Check(t, frontend.Flush())
	}
	g.awaitMetric(waiting, count)
	if peak := g.peakBytes(); peak > 448<<20 {
		t.Errorf("the gateway has grown to %d MiB", peak>>20)
	}
}

func TestWideRowsFitTheDefaultMemory(t *testing.T) {
	g := startGateway(t, startCluster(t, twoTables))
	const count, width = 3000, 100_000
	var file strings.Builder
	file.WriteString("id,a\n")
	for i := range count {
		fmt.Fprintf(&file, "%d,%s\n", i, strings.Repeat(fmt.Sprintf("%09d ", i), width/10))
	}
	g.load("events", "events.csv", file.String())

	rows, total := connect(t, g.url()).PgConn().ExecParams(t.Context(), "select * from events", nil, nil, nil, nil), 0
	for rows.NextRow() {
		total += len(rows.Values()[1])
	}
	if _, err := rows.Close(); err != nil || total != count*width {
		t.Errorf("got %d bytes, %v, want %d", total, err, count*width)
	}
}

func TestNoStatePassesToTheNextConnection(t *testing.T) {
	g, c := startWithEvents(t, "--concurrency", "1")
	other := connect(t, g.url())
	for _, seed := range []string{"select setseed(0.5)", `select system.main."SetSeed" (0.5)`, "from query('select set' || 'seed(0.5)')"} {
		var uuids [2]string
		for i := range uuids {
			rig.Must(other.text(seed))
			uuids[i] = rig.Must(c.text("select gen_random_uuid()"))
		}
		if uuids[0] == uuids[1] {
			t.Errorf("%s has fixed the random numbers of another connection", seed)
		}
	}
}

func TestAnyTextSurvivesTheEnginesOutput(t *testing.T) {
	_, c := startWithEvents(t)
	for _, text := range []string{"", `"`, `""`, ",", "\n", "a\r\n,b", "\r", " ", "#", `\N`, "\x00", `{"exception_type":"IO"}`, "é\"\n\""} {
		var got, before, after *string
		err := c.QueryRow(t.Context(), fmt.Sprintf("select null::text, decode(unhex('%x')), null::text", text)).Scan(&before, &got, &after)
		if err != nil || got == nil || *got != text || before != nil || after != nil {
			t.Errorf("%q: got %v, %v, %v, %v", text, before, got, after, err)
		}
	}
}
