//go:build external

package postgres

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"nyala/test/internal/rig"
)

const (
	slow      = "select sleep_ms(40000)"
	endless   = "select i from range(1000000000000) t(i)"
	failsLate = "select if(i < 500000, i, error('late')) as i from range(600000) t(i)"
	running   = "nyala_sql_statements_running"
)

func (g *gateway) log() string { return string(rig.Must(os.ReadFile(g.Log))) }

// processState returns the state and the parent of a process, or "" if there is no such process.
func processState(pid int) (state string, parent int) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fmt.Sscan(string(stat[strings.LastIndexByte(string(stat), ')')+1:]), &state, &parent)
	return state, parent
}

// engines returns all descendants of the gateway, including zombies.
func (g *gateway) engines() (pids []int) {
	for _, dir := range rig.Must(filepath.Glob("/proc/[0-9]*")) {
		pid := rig.Must(strconv.Atoi(filepath.Base(dir)))
		for _, parent := processState(pid); parent > 1; _, parent = processState(parent) {
			if parent == g.PID() {
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

func awaitEnded(t *testing.T, pids []int) {
	t.Helper()
	rig.Wait{Timeout: 15 * time.Second}.Await(t, "the end of the engines", func() error {
		for _, pid := range pids {
			if state, _ := processState(pid); state != "" && state != "Z" {
				return fmt.Errorf("process %d is left behind", pid)
			}
		}
		return rig.Expect(len(pids) > 0, "there was no engine")
	})
}

// begin starts a statement, and returns once its engine has it. The result waits for its end.
func (c *client) begin(sql string) (end func() error) {
	frontend := c.PgConn().Frontend()
	frontend.Send(&pgproto3.Parse{Query: sql})
	frontend.Send(&pgproto3.Bind{})
	frontend.Send(&pgproto3.Describe{ObjectType: 'P'})
	frontend.Send(&pgproto3.Flush{})
	frontend.Send(&pgproto3.Execute{})
	frontend.Send(&pgproto3.Sync{})
	rig.Check(c.t, frontend.Flush())
	for range 3 {
		rig.Must(frontend.Receive())
	}
	return func() error {
		_, err := c.exchange()
		return err
	}
}

func TestTimeLimits(t *testing.T) {
	g, c := startWithEvents(t, "--timeout", "5s", "--slow", "100ms")
	c.want("set statement_timeout = 0", "")
	c.wantError(slow, "57014", "timeout of 5s")
	c.want("set statement_timeout = '1h'; show statement_timeout", "5s")
	c.wantError("set statement_timeout = 300; "+slow, "57014", "timeout of 300ms")
	c.want("reset all; select sleep_ms(200), 'ana@example.com'", "NULL|ana@example.com")
	g.awaitMetric(`nyala_sql_statements_total{result="limit"}`, 2)
	g.Await(t, time.Minute, func() error {
		return rig.Expect(strings.Contains(g.log(), `statement="select sleep_ms(?), ?"`), "the slow statement is not in the log")
	})
}

func TestLimitsOfMemoryAndSize(t *testing.T) {
	g, c := startWithEvents(t, "--memory", "128MiB", "--max-result", "1MiB")
	for _, limit := range [][3]string{
		{"select count(distinct i) from range(50000000) t(i)", "53200", "128 MiB.*--memory"},
		{"select len(range(100000000 + i)) from range(1) t(i)", "53200", "128 MiB"}, // DuckDB does not count this
		{"select i from range(200000) t(i)", "54000", "--max-result"},
		{endless, "54000", "--max-result"},
	} {
		c.wantError(limit[0], limit[1], limit[2])
		c.want(countInEngine, "2")
	}
	c.wantError("select 1"+strings.Repeat(", 1", 10_000), "54000", "columns")
	_, err := c.Exec(t.Context(), "select "+strings.Repeat("$1 || ", 100)+"''", strings.Repeat("x", 500_000))
	if !isError(err, "54000", "with its parameters") {
		t.Errorf("a repeated parameter: got %v", err)
	}

	c = connect(t, startGateway(t, g.cluster).url())
	c.wantError("select repeat('x', 68000000 + i) from range(1) t(i)", "54000", "a row")
	c.want(countInEngine, "2")
}

func TestShortResultsNeverLookComplete(t *testing.T) {
	g, c := startWithEvents(t)
	c.wantError(failsLate, "22000", "late")
	c.wantError("select if(i < 500000, '1', 'x')::int from range(600000) t(i)", "22P02", "convert")
	rows := c.PgConn().ExecParams(t.Context(), endless, nil, nil, nil, nil)
	for range 1000 {
		rows.NextRow()
	}
	for _, pid := range g.engines() {
		rig.Check(t, syscall.Kill(pid, syscall.SIGKILL))
	}
	if _, err := rows.Close(); !isError(err, "XX000", "before its result was complete") {
		t.Errorf("the result of a killed engine: got %v", err)
	}
	c.want(countInEngine, "2")
	g.awaitMetric(`nyala_sql_statements_total{result="failed"}`, 1)
}

func TestLargeResultsKeepTheirOrderInLittleMemory(t *testing.T) {
	_, c := startWithEvents(t, "--memory", "256MiB")
	const count = 4_000_000
	sql := fmt.Sprintf("select i, repeat('x', 120 + i %% 2) from (from range(%d) t(i) order by i desc)", count)
	rows, want := c.PgConn().ExecParams(t.Context(), sql, nil, nil, nil, nil), count
	for rows.NextRow() {
		want--
		if got := string(rows.Values()[0]); got != strconv.Itoa(want) {
			t.Fatalf("got the row %s, want %d", got, want)
		}
	}
	if _, err := rows.Close(); err != nil || want != 0 {
		t.Errorf("%d rows are missing: %v", want, err)
	}
}

func TestEnginesEndWithTheirStatements(t *testing.T) {
	g, c := startWithEvents(t, "--concurrency", "1")
	end, engines := c.begin(slow), g.engines()
	g.awaitMetric(running, 1)
	rig.Check(t, c.PgConn().CancelRequest(t.Context()))
	if err := end(); !isError(err, "57014", "user request") {
		t.Errorf("a cancelled statement: got %v", err)
	}
	awaitEnded(t, engines)
	c.want(countInEngine, "2")

	for _, sql := range []string{slow, endless} {
		leaving := connect(t, g.url())
		leaving.begin(sql)
		engines = g.engines()
		leaving.Close(context.Background())
		awaitEnded(t, engines)
		g.awaitMetric(running, 0)
	}

	c.begin(slow)
	g.awaitMetric(running, 1)
	engines = g.engines()
	g.Kill()
	awaitEnded(t, engines)
}

func TestEnginesAreReplaced(t *testing.T) {
	g, c := startWithEvents(t, "--concurrency", "1")
	first := g.engines()
	for range 200 {
		c.want(countInEngine, "2") // only a statement that reads a table counts
	}
	awaitEnded(t, first)
}

func (c *client) openCursor(sql string) {
	c.want("begin", "")
	rig.Must(c.exchange(&pgproto3.Parse{Query: sql}, &pgproto3.Bind{}, &pgproto3.Execute{MaxRows: 1}, &pgproto3.Sync{}))
}

func (c *client) fetchRow() error {
	_, err := c.exchange(&pgproto3.Execute{MaxRows: 1}, &pgproto3.Sync{})
	return err
}

func TestTimeoutDoesNotEndAStartingEngine(t *testing.T) {
	c := connect(t, startGateway(t, startCluster(t, twoTables)).url())
	c.await("set statement_timeout = 40; select 1", "1")
}

func TestGracefulStop(t *testing.T) {
	g, c := startWithEvents(t)
	idle := connect(t, g.url())
	end, engines := c.begin("select sleep_ms(5000)"), g.engines()
	g.Signal(syscall.SIGTERM)
	if _, err := idle.exchange(); !isError(err, "57P01", "stopping") {
		t.Errorf("an idle connection: got %v", err)
	}
	if reason, _ := g.get("/ready"); !strings.Contains(reason, "stopping") {
		t.Errorf("GET /ready: got %q", reason)
	}
	rig.Check(t, end())
	rig.Check(t, g.Wait())
	awaitEnded(t, engines)
}
