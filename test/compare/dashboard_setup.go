package main

// The two systems of the dashboard, and their rows.

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"nyala/internal/launch"
	"nyala/test/internal/rig"
	"nyala/tools/child"
)

const dashboardConfig = `tables:
  - name: events
    columns: [{name: ts, type: timestamp}, {name: id, type: uuid}, {name: user_id, type: int64}, {name: name, type: string},
      {name: url, type: string}, {name: value, type: float64}]
    primary_key: [ts, id]
    hash: {columns: [id], buckets: 1}
    range: {column: ts, every: 1d}
`

// clickHouseRows creates the rows, and writes them to a file for Nyala. The values are quarters, whose
// sums are exact in any order.
const clickHouseRows = `SET session_timezone = 'UTC', use_query_cache = 0, use_query_condition_cache = 0;
CREATE DATABASE compare;
USE compare;
CREATE TABLE events (ts DateTime64(6, 'UTC'), id UUID, user_id Int64, name LowCardinality(String), url String, value Float64)
  ENGINE = MergeTree ORDER BY (ts, id);
INSERT INTO events SELECT
  addMicroseconds(toDateTime64('2026-01-01', 6, 'UTC'), number * intDiv(7 * 86400000000, %[1]d) + sipHash64(number, 0) %% 100),
  reinterpretAsUUID(sipHash128(number)),
  sipHash64(number, 1) %% 1000000,
  concat('page_', sipHash64(number, 2) %% 20),
  concat('https://example.com/products/', sipHash64(number, 3) %% 100000),
  sipHash64(number, 4) %% 40000 / 4
FROM numbers(%[1]d);
OPTIMIZE TABLE events FINAL;
INSERT INTO FUNCTION file('%[2]s') SELECT * REPLACE (toString(id) AS id) FROM events ORDER BY ts`

// dashboardSetup starts the systems. ClickHouse is first, because it generates the rows.
type dashboardSetup struct {
	binary, python string
	dir, file      string
	events         int64
}

// env finds DuckDB beside Python, and its extensions in dir. It lacks the settings for the build, such as GOGC.
func (s dashboardSetup) env() []string {
	return []string{"HOME=" + s.dir, "PATH=" + filepath.Dir(s.python) + ":" + os.Getenv("PATH"), "TZ=UTC", "AWS_EC2_METADATA_DISABLED=true"}
}

func (s dashboardSetup) withClickHouse(ctx context.Context, use func(querier) error) error {
	cmd := exec.Command(s.python, sources+"dashboard.py", filepath.Join(s.dir, "clickhouse"))
	cmd.Env, cmd.Stderr = s.env(), os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	p, err := child.Start(cmd)
	if err != nil {
		return err
	}
	defer p.Kill()
	defer context.AfterFunc(ctx, p.Kill)()
	statements, results := json.NewEncoder(in), json.NewDecoder(out)
	query := func(sql string) ([][]string, error) {
		var result string
		if err := errors.Join(statements.Encode(sql), results.Decode(&result)); err != nil {
			return nil, fmt.Errorf("dashboard.py returned no result: %w", err)
		}
		return csv.NewReader(strings.NewReader(result)).ReadAll()
	}
	for statement := range strings.SplitSeq(fmt.Sprintf(clickHouseRows, s.events, s.file), ";\n") {
		if _, err := query(statement); err != nil {
			return err
		}
	}
	return use(query)
}

func (s dashboardSetup) withGateway(ctx context.Context, use func(querier) error) error {
	if err := s.installExtensions(ctx); err != nil {
		return err
	}
	c, err := rig.Configure(rig.Options{Binary: s.binary, Dir: s.dir, Timeout: time.Minute, Memory: "2GiB", Definition: dashboardConfig})
	if err != nil {
		return err
	}
	defer c.Close()
	if err := s.load(ctx, c); err != nil {
		return err
	}
	ports, err := launch.FreePorts(1)
	if err != nil {
		return err
	}
	address := rig.Loopback(ports[0])
	cmd := exec.Command(s.binary, "sql", "--listen", address, "--server", c.Nodes[0].HTTP)
	cmd.Env, cmd.Stderr = s.env(), os.Stderr
	gateway, err := child.Start(cmd)
	if err != nil {
		return err
	}
	defer gateway.Kill()
	var conn *pgconn.PgConn
	if err := c.Wait().Until(ctx, func(ctx context.Context) (err error) {
		conn, err = pgconn.Connect(ctx, "postgres://compare@"+address+"/nyala?sslmode=disable&timezone=UTC")
		return err
	}); err != nil {
		return err
	}
	defer conn.Close(ctx)
	query := gatewayQuerier(ctx, conn)
	if err := c.Wait().Until(ctx, func(context.Context) error { // a statement sees the last full second
		rows, err := query("select count(*) from events")
		if err != nil {
			return err
		}
		return rig.Expect(rows[0][0] == fmt.Sprint(s.events), "got %s rows, want %d", rows[0][0], s.events)
	}); err != nil {
		return err
	}
	return errors.Join(use(query), c.Exited())
}

func (s dashboardSetup) installExtensions(ctx context.Context) error {
	const script = `for name in httpfs avro iceberg; do duckdb -c "INSTALL '$(find "$0" -name $name.duckdb_extension)'"; done`
	cmd := exec.CommandContext(ctx, "sh", "-ec", script, filepath.Join(s.python, "../../lib"))
	cmd.Env = s.env()
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("installing DuckDB's extensions: %w\n%s", err, out)
	}
	return nil
}

// load starts the node, and leaves the rows in compacted files.
func (s dashboardSetup) load(ctx context.Context, c *rig.Cluster) error {
	node := c.Nodes[0]
	node.Prefix = []string{"env", "-u", "GOGC", "-u", "GOMEMLIMIT"}
	if err := node.Start(); err != nil {
		return err
	}
	if err := c.Wait().Until(ctx, c.Ready); err != nil {
		return err
	}
	for _, args := range [][]string{{"load", "events", s.file}, {"tablet", "flush", "events"}, {"tablet", "compact", "events"}} {
		if _, err := node.Run(ctx, args...); err != nil {
			return err
		}
	}
	return nil
}

func gatewayQuerier(ctx context.Context, conn *pgconn.PgConn) querier {
	return func(sql string) ([][]string, error) {
		results, err := conn.Exec(ctx, sql).ReadAll()
		if err != nil {
			return nil, err
		}
		rows := make([][]string, len(results[0].Rows))
		for i, row := range results[0].Rows {
			for _, cell := range row {
				rows[i] = append(rows[i], string(cell))
			}
		}
		return rows, nil
	}
}
