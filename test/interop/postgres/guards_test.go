//go:build external

package postgres

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

// countInEngine is a statement that no node answers, so it shows whether an engine is available.
const countInEngine = "select count(distinct id) from events"

const twoTables = `tables:
  - {name: events, columns: [{name: id, type: int64}, {name: a, type: string, nullable: true}], primary_key: [id]}
  - {name: salaries, columns: [{name: id, type: int64}], primary_key: [id]}
`

// startWithEvents starts a gateway for a table with two rows.
func startWithEvents(t *testing.T, flags ...string) (*gateway, *client) {
	g := startGateway(t, startCluster(t, twoTables), flags...)
	g.load("events", "events.csv", "id,a\n1,one\n2,two\n")
	return g, connect(t, g.url())
}

func (g *gateway) bucket() string {
	res, err := g.cluster.Any().Client().Do(g.t.Context(), http.MethodGet, "/ready", nil, nil)
	rig.Check(g.t, err)
	res.Body.Close()
	return res.Header.Get(api.BucketHeader)
}

// inOwnConnection wraps a statement in a table function that runs it in another connection of DuckDB.
func inOwnConnection(sql string) string {
	return "from json_execute_serialized_sql(json_serialize_sql($own$" + sql + "$own$))"
}

func TestStatementsCannotReadFiles(t *testing.T) {
	t.Setenv("CANARY", "secret")
	g, c := startWithEvents(t)
	dir := t.TempDir()
	for _, file := range []string{dir + "/a.csv", dir + "/secret.csv", g.cluster.Dir + "/a.csv"} {
		rig.Check(t, os.WriteFile(file, []byte("a\nsecret\n"), 0o600))
	}
	names := strings.NewReplacer("DIR", dir, "BUCKET", g.bucket())
	for _, sql := range []string{
		"from read_text('DIR/a.csv')", "from 'DIR/a.csv'", "from 'a.csv'", "from read_csv('file://DIR/a.csv')", "from glob('DIR/*')",
		"from sniff_csv('DIR/a.csv')", "from query_table('DIR/a.csv')", "from read_text('s3://BUCKET/../../../../../../..DIR/a.csv')",
		"from read_text('s3://BUCKET/../../a.csv')", "from sql_auto_complete('from ''DIR/')", "select getenv('CANARY')",
	} {
		for _, sql := range []string{sql, inOwnConnection(sql)} {
			if got, err := c.text(names.Replace(sql)); strings.Contains(fmt.Sprint(got, err), "secret") {
				t.Errorf("a statement has read a file: %s: %s, %v", sql, got, err)
			}
		}
	}
	c.wantError("from read_text('"+dir+"/a.csv')", "42501", "disabled")
	for _, pid := range g.engines() {
		if environment, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid)); strings.Contains(string(environment), "CANARY") {
			t.Errorf("an engine has the gateway's environment")
		}
	}
}

func TestStatementsCannotWriteOrRunCommands(t *testing.T) {
	_, c := startWithEvents(t)
	dir := t.TempDir()
	for _, sql := range []string{
		"select $$');\n.system touch DIR/quoted\nselect ('$$", "select $$'));\n.system touch DIR/quoted\nselect (('$$",
		"copy (select 1) to 'DIR/copy'", "attach 'DIR/db'", "select 1\n.output DIR/output\n", "select 1;\n.system touch DIR/system\n",
		"select 1 as \"\n.system touch DIR/name\n\"", "set application_name = $$');\n.system touch DIR/setting\n$$; from pg_settings",
		"from enable_logging(storage := 'file', storage_path := 'DIR/log')",
		"from enable_profiling(format := 'json', save_location := 'DIR/profile.json')",
		"with one as (select 1) delete from events", "from query('delete from events')", "select 1 into copied",
		"from iceberg_to_ducklake('nyala', 'DIR/lake')", "from set_iceberg_table_properties(nyala.main.events, {'a': 'b'})",
	} {
		sql = strings.ReplaceAll(sql, "DIR", dir)
		for _, sql := range []string{sql, inOwnConnection(sql)} {
			got, err := c.text(sql)
			if files, _ := filepath.Glob(dir + "/*"); files != nil {
				t.Fatalf("a statement has written %v: %s: %s, %v", files, sql, got, err)
			}
			c.want(countInEngine, "2")
		}
	}
	c.wantError("delete from events", "25006", "read-only")
	c.wantError("set enable_external_access = true", "42704", "no setting")
	c.want("select value from duckdb_settings() where name = 'lock_configuration'", "true")
}

func TestStatementsCannotReachOtherServers(t *testing.T) {
	g, c := startWithEvents(t)
	var connections atomic.Int64
	other := httptest.NewUnstartedServer(http.NotFoundHandler())
	other.Config.ConnState = func(net.Conn, http.ConnState) { connections.Add(1) }
	other.Start()
	defer other.Close()
	proxy, err := c.text("select value from duckdb_settings() where name = 's3_endpoint'")
	rig.Check(t, err)
	names := strings.NewReplacer("OTHER", other.Listener.Addr().String(), "BUCKET", g.bucket(), "PROXY", proxy)
	for _, url := range []string{
		"http://OTHER/a", "https://OTHER/a", "s3://BUCKET/a?s3_endpoint=OTHER", "s3://BUCKET/a?s3_endpoint=OTHER&s3_use_ssl=true",
		"s3://BUCKET/*?s3_endpoint=OTHER", "s3://BUCKET/a?s3_endpoint=PROXY@OTHER", "http://PROXY/iceberg/../../OTHER/a",
		"http://OTHER/../PROXY/iceberg/a", "http://PROXY/iceberg/../api/v1/status", "http://PROXY/iceberg/%2e%2e/api/v1/status",
		"s3://BUCKET/a?s3_endpoint=PROXY/api/v1/status",
	} {
		for _, function := range []string{"read_csv", "iceberg_scan"} {
			sql := fmt.Sprintf("from %s('%s')", function, names.Replace(url))
			for _, sql := range []string{sql, inOwnConnection(sql)} {
				if got, err := c.text(sql); err == nil || connections.Load() > 0 {
					t.Fatalf("a statement has reached another server or route: %s: %.100s, %v", sql, got, err)
				}
			}
		}
	}
	c.want(countInEngine, "2")
}

// The connections of one token share engines, and a log would show each the statements of the others.
func TestStatementsLeaveNoSettingsBehind(t *testing.T) {
	_, c := startWithEvents(t)
	const settings = "select string_agg(name || value, ' ' order by name) from duckdb_settings() where name ~ 'log|profil|parser'"
	want, err := c.text(settings)
	rig.Check(t, err)
	for _, function := range []string{
		"enable_logging(storage := 'memory')", "enable_logging(storage := 'stdout')", "enable_profiling(format := 'no_output')",
		"enable_profiling()", "enable_peg_parser()",
	} {
		_, err := c.text("from " + function)
		if got, _ := c.text(settings); got != want {
			t.Errorf("%s has changed the next statement's settings: %v: got %s, want %s", function, err, got, want)
		}
	}
}

// newToken waits until the nodes have reloaded their tokens.
func (g *gateway) newToken(name string, rights ...string) (token string, _ *client) {
	token = g.cluster.NewToken(g.t, name, rights...)
	g.cluster.Await(g.t, "the new token", func() error { return g.logIn(g.urlWith(token)) })
	return token, connect(g.t, g.urlWith(token))
}

func (g *gateway) logIn(url string) error {
	conn, err := pgx.Connect(g.t.Context(), url)
	if err == nil {
		conn.Close(g.t.Context())
	}
	return err
}

func TestRightsApplyToEachStatement(t *testing.T) {
	g := startGateway(t, startSecured(t, rig.Options{Definition: twoTables}), "--concurrency", "1")
	g.load("events", "events.csv", "id,a\n1,one\n")
	g.load("salaries", "salaries.csv", "id\n1\n")
	admin := connect(t, g.url())
	token, analyst := g.newToken("analyst", "read:events")
	_, colleague := g.newToken("colleague", "read:events")

	admin.want("show tables", "events\nsalaries")
	admin.want("select a from events join salaries using (id)", "one")
	file, err := admin.text("select file_path from iceberg_metadata(nyala.main.salaries) limit 1")
	rig.Check(t, err)
	analyst.want("show tables", "events")
	analyst.want("select a, current_user from events", "one|analyst")
	analyst.wantError("from salaries", "42501", "lacks the right read:salaries")
	analyst.wantError("from system.dead_letters", "42501", "lacks the right")
	analyst.wantError("from read_parquet('"+file+"')", "58030", "without its keys")
	for _, sql := range []string{"from duckdb_secrets()", "from duckdb_databases()", "from duckdb_settings()"} {
		if got, err := analyst.text(sql); err != nil || strings.Contains(got, token) {
			t.Errorf("%s: got %s, %v, want rows without the token", sql, got, err)
		}
	}

	reader := connect(t, g.urlWith(token))
	reader.openCursor("from range(10)")
	analyst.want("select 1", "1") // leaves an engine, whose start would otherwise check the token
	g.cluster.Nyala(t, "token", "revoke", "analyst", "--config", g.cluster.Config)
	if err := reader.fetchRow(); !isError(err, "28P01", "token") {
		t.Errorf("a cursor of a revoked token: got %v", err)
	}
	analyst.wantError("select 1", "28P01", "token")
	analyst.wantError("from events", "28P01", "token")
	colleague.want("select a from events", "one")
	if err := g.logIn(g.urlWith(token)); !isError(err, "28P01", "token") {
		t.Errorf("a login with a revoked token: got %v", err)
	}
	if err := g.logIn(strings.Replace(g.url(), "verify-full", "disable", 1)); !isError(err, "28000", "requires TLS") {
		t.Errorf("a login without TLS: got %v", err)
	}
	if log := g.log(); strings.Contains(log, token) {
		t.Errorf("the log has the token:\n%s", log)
	}
}

func TestRenewedCertificateIsLoaded(t *testing.T) {
	g := startGateway(t, startSecured(t, rig.Options{Definition: twoTables}))
	byName := strings.Replace(g.url(), "127.0.0.1", "localhost", 1)
	if g.logIn(byName) == nil {
		t.Fatal("the first certificate already has the name")
	}
	g.cluster.Nyala(t, "access", "cert", "--sql", "localhost", "--config", g.cluster.Config)
	g.cluster.Await(t, "the new certificate", func() error { return g.logIn(byName) })
}

func TestGatewayRejectsUnsafeSetUps(t *testing.T) {
	c := startSecured(t, rig.Options{Definition: twoTables})
	own := " --cert-file access/sql.crt --key-file access/sql.key"
	one, another := startCluster(t, twoTables).Any().HTTP, startCluster(t, twoTables).Any().HTTP
	for flags, want := range map[string]string{
		"--config " + c.Config: "needs --cert-file",
		"--config " + c.Config + " --cert-file access/n1.crt --key-file access/n1.key": "a node's certificate",
		"--server " + c.Any().HTTP + own:                                               "plain text",
		"--server " + one + " --server " + another:                                     "another cluster",
	} {
		g := &gateway{t: t, Server: rig.StartServer(t, "gateway", sqlCommand(t, c, strings.Fields("--listen 127.0.0.1:0 "+flags)...))}
		c.Await(t, "the gateway's start or exit", func() error {
			return rig.Expect(g.Ended() || strings.Contains(g.log(), "listening"), "it is starting")
		})
		if !g.Ended() || !strings.Contains(g.log(), want) {
			t.Errorf("want an exit with %q: %s: got %s", want, flags, g.log())
		}
	}
}
