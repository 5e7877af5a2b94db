//go:build external

package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/test/internal/self"
)

func TestMain(m *testing.M) { self.Main(m) }

// gateway is a process of nyala sql --listen.
type gateway struct {
	*rig.Server
	t       *testing.T
	cluster *rig.Cluster
	address string // for clients
	http    string
}

// startCluster starts one node without Kafka. tables is that section of the configuration.
func startCluster(t testing.TB, tables string) *rig.Cluster {
	c := rig.StartCluster(t, rig.Options{Binary: self.Binary(t), Definition: tables})
	c.AwaitHealthy(t)
	return c
}

// startSecured starts a cluster with TLS, whose Token is an administrator's.
func startSecured(t *testing.T, o rig.Options) *rig.Cluster {
	o.Binary = self.Binary(t)
	c := rig.NewCluster(t, o)
	c.Secure(t)
	c.Nyala(t, "access", "cert", "--sql", "127.0.0.1", "--config", c.Config)
	c.Token = c.NewToken(t, "test", "admin")
	c.Start(t, c.Nodes...)
	c.AwaitHealthy(t)
	return c
}

// startGateway starts a gateway for all nodes of a cluster, and waits until it is ready.
func startGateway(t *testing.T, c *rig.Cluster, flags ...string) *gateway {
	ports := rig.FreePorts(t, 2)
	g := &gateway{t: t, cluster: c, address: rig.Loopback(ports[0]), http: rig.Loopback(ports[1])}
	flags = append(flags, "--listen", g.address, "--http", g.http)
	if !slices.Contains(flags, "--server") {
		flags = append(flags, "--server", strings.Join(c.Addresses(), ","))
	}
	if c.CAFile != "" {
		flags = append(flags, "--ca-file", c.CAFile, "--cert-file", "access/sql.crt", "--key-file", "access/sql.key")
	}
	g.Server = rig.StartServer(t, "gateway", sqlCommand(t, c, flags...))
	g.Await(t, time.Minute, g.ready)
	return g
}

func sqlCommand(t testing.TB, c *rig.Cluster, flags ...string) *exec.Cmd {
	duckdb, err := foreign.DuckDB()
	rig.Check(t, err)
	cli := rig.CLI{Binary: c.Binary, Dir: c.Dir, Env: append(os.Environ(), duckdb...)}
	return cli.Command(t.Context(), append([]string{"sql"}, flags...)...)
}

// url returns the connection string for libpq and pgx, with the cluster's Token.
func (g *gateway) url() string { return g.urlWith(g.cluster.Token) }

func (g *gateway) urlWith(token string) string {
	if g.cluster.CAFile == "" {
		return "postgresql://ana@" + g.address + "/nyala?sslmode=disable"
	}
	return fmt.Sprintf("postgresql://ana:%s@%s/nyala?sslmode=verify-full&sslrootcert=%s", token, g.address, g.cluster.CAFile)
}

// load loads the text of a file into an empty table, and waits until a statement sees its rows.
func (g *gateway) load(table, fileName, text string) {
	g.t.Helper()
	path := filepath.Join(g.t.TempDir(), fileName)
	rig.Check(g.t, os.WriteFile(path, []byte(text), 0o600))
	g.cluster.Nyala(g.t, "load", table, path)
	c := connect(g.t, g.url())
	defer c.Close(g.t.Context())
	c.await(`select count(*) from "`+table+`"`, g.cluster.Nyala(g.t, "scan", table, "--count"))
}

func (g *gateway) get(path string) (string, error) {
	res, err := http.Get("http://" + g.http + path)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	return string(body), cmp.Or(err, rig.Expect(res.StatusCode == http.StatusOK, "%s: %s", res.Status, body))
}

func (g *gateway) ready() error {
	_, err := g.get("/ready")
	return err
}

// metric returns the value of a series, or -1.
func (g *gateway) metric(series string) float64 {
	text, _ := g.get("/metrics")
	m := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(series) + ` (.*)$`).FindStringSubmatch(text)
	if m == nil {
		return -1
	}
	return rig.Must(strconv.ParseFloat(m[1], 64))
}

func (g *gateway) awaitMetric(series string, want float64) {
	g.t.Helper()
	g.Await(g.t, 30*time.Second, func() error {
		got := g.metric(series)
		return rig.Expect(got == want, "%s: got %v, want %v", series, got, want)
	})
}

// psql runs psql, and returns all that it prints.
func psql(url string, args ...string) (string, error) {
	cmd := exec.Command("psql", append([]string{url, "--no-psqlrc", "--set", "ON_ERROR_STOP=1"}, args...)...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// java runs a source file of this folder with PostgreSQL's JDBC driver, and returns its standard output.
func java(t *testing.T, file string, args ...string) string {
	t.Helper()
	dir := t.TempDir()
	rig.Exec(t, dir, "mvn", "--batch-mode", "--quiet", "dependency:copy", "-Dartifact=org.postgresql:postgresql:42.7.15",
		"-DoutputDirectory="+dir)
	return output(t, exec.Command("java", append([]string{rig.QuickJava, "-Dfile.encoding=UTF-8", "-cp", dir + "/*", file}, args...)...))
}

func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s\n%s", cmd.Path, err, out, &stderr)
	}
	return string(out)
}

// client is a connection of pgx.
type client struct {
	*pgx.Conn
	t *testing.T
}

func connect(t *testing.T, url string) *client {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	rig.Check(t, err)
	t.Cleanup(func() { conn.Close(context.Background()) })
	return &client{conn, t}
}

// text runs statements with the simple protocol. It returns a line for each row, with | between the values.
func (c *client) text(sql string) (string, error) {
	results, err := c.PgConn().Exec(c.t.Context(), sql).ReadAll()
	var lines []string
	for _, result := range results {
		for _, row := range result.Rows {
			values := make([]string, len(row))
			for i, value := range row {
				values[i] = string(value)
				if value == nil {
					values[i] = "NULL"
				}
			}
			lines = append(lines, strings.Join(values, "|"))
		}
	}
	return strings.Join(lines, "\n"), err
}

func (c *client) check(sql, want string) error {
	got, err := c.text(sql)
	return rig.Expect(got == want && err == nil, "%.300s: got %.1000q, %v, want %.1000q", sql, got, err, want)
}

func (c *client) want(sql, want string) {
	c.t.Helper()
	if err := c.check(sql, want); err != nil {
		c.t.Error(err)
	}
}

func (c *client) await(sql, want string) {
	c.t.Helper()
	rig.Wait{Timeout: time.Minute, Every: 100 * time.Millisecond}.Await(c.t, "a result", func() error { return c.check(sql, want) })
}

// wantError expects a SQLSTATE, and a message that matches a regular expression.
func (c *client) wantError(sql, code, message string) {
	c.t.Helper()
	got, err := c.text(sql)
	if !isError(err, code, message) {
		c.t.Errorf("%.300s: got %.300q, %v, want the error %s %s", sql, got, err, code, message)
	}
}

func isError(err error, code, message string) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && e.Code == code && regexp.MustCompile(message).MatchString(e.Message)
}
