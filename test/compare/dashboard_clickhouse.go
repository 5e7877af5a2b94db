package main

// ClickHouse as a system of the dashboard. dashboard.py embeds it, and is reached through pipes.

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"nyala/tools/child"
)

const (
	clickHouseSession = `SET session_timezone = 'UTC', use_query_cache = 0, use_query_condition_cache = 0;
CREATE DATABASE IF NOT EXISTS compare;
USE compare`

	// clickHouseLoad leaves the rows in one part.
	clickHouseLoad = `CREATE TABLE %[1]s (ts DateTime64(6, 'UTC'), id UUID, user_id Int64, name LowCardinality(String), url String,
  value Float64, device Int32) ENGINE = ReplacingMergeTree ORDER BY (ts, id);
INSERT INTO %[1]s SELECT * FROM file('%[2]s');
OPTIMIZE TABLE %[1]s FINAL`
)

// clickHouseContender has more than three warm-ups, because ClickHouse compiles an expression to
// machine code when it sees it for the fourth time.
func clickHouseContender(python string) contender {
	return contender{name: "ClickHouse", folder: "clickhouse", isPeer: true, sql: clickHouseSQL, afterUpdates: " settings final = 1",
		warmUps: 5, start: func(ctx context.Context, dir string) (database, error) { return startClickHouse(ctx, python, dir) }}
}

type runningClickHouse struct {
	process    *child.Process
	statements io.WriteCloser
	results    *bufio.Reader
}

func startClickHouse(ctx context.Context, python, dir string) (*runningClickHouse, error) {
	cmd := exec.Command(python, sources+"dashboard.py", dir)
	cmd.Env = append(os.Environ(), "TZ=UTC", "AWS_EC2_METADATA_DISABLED=true")
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	process, err := child.Start(cmd)
	if err != nil {
		return nil, err
	}

	c := &runningClickHouse{process: process, statements: in, results: bufio.NewReader(out)}
	if err := c.runAll(ctx, clickHouseSession); err != nil {
		return nil, errors.Join(err, c.stop())
	}
	return c, nil
}

func (c *runningClickHouse) query(ctx context.Context, sql string) (string, error) {
	defer context.AfterFunc(ctx, c.process.Kill)()
	if _, err := fmt.Fprintf(c.statements, "%d\n%s", len(sql), sql); err != nil {
		return "", fmt.Errorf("dashboard.py took no statement: %w", err)
	}

	var length int
	if _, err := fmt.Fscanln(c.results, &length); err != nil {
		return "", fmt.Errorf("dashboard.py returned no result: %w", err)
	}
	result := make([]byte, length)
	_, err := io.ReadFull(c.results, result)
	return string(result), err
}

func (c *runningClickHouse) runAll(ctx context.Context, script string) error {
	for statement := range strings.SplitSeq(script, ";\n") {
		if _, err := c.query(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

func (c *runningClickHouse) load(ctx context.Context, table, file string) error {
	return c.runAll(ctx, fmt.Sprintf(clickHouseLoad, table, file))
}

func (c *runningClickHouse) upsert(ctx context.Context, table string, rows []event) error {
	const insert = "INSERT INTO %s SETTINGS date_time_input_format = 'best_effort' FORMAT JSONEachRow %s"
	_, err := c.query(ctx, fmt.Sprintf(insert, table, jsonLines(rows)))
	return err
}

func (c *runningClickHouse) version(ctx context.Context) (string, error) {
	version, err := c.query(ctx, "select version()")
	return strings.TrimSpace(version) + " in chDB", err
}

func (c *runningClickHouse) stop() error {
	_ = c.statements.Close() // it is already closed if the process has exited
	return c.process.Wait()
}
