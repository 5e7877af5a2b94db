package main

// ClickHouse, embedded in a Python process by chDB.

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"

	"nyala/test/foreign"
	"nyala/tools/perf"
)

func installClickHouse() (*system, error) {
	python, err := foreign.Python(sources + "requirements.txt")
	if err != nil {
		return nil, fmt.Errorf("installing ClickHouse needs python3 with venv: %w", err)
	}
	consumers := min(runtime.NumCPU(), partitions)
	return &system{name: "ClickHouse", replicas: 1,
		settings: fmt.Sprintf("embedded by chDB; Kafka engine with %d consumer threads, JSONEachRow, polls of 65,536 records, "+
			"blocks of up to 1 s; a materialized view into a ReplacingMergeTree; optimize_on_insert off; no fsync", consumers),
		limits: "It has no replicas here, and a power failure can lose rows whose offsets are committed. Delivery is at least once, and " +
			"a query sees duplicate and replaced rows until a merge, unless it uses FINAL. Merges that are still due are not counted",
		drain: func(ctx context.Context, b backlog) (string, perf.Drained, error) {
			dir, err := os.MkdirTemp("", "nyala-compare-")
			if err != nil {
				return "", perf.Drained{}, err
			}
			defer os.RemoveAll(dir)
			cmd := exec.Command(python, sources+"clickhouse.py", dir, b.broker, topic, newGroup(), strconv.FormatInt(b.events, 10),
				strconv.Itoa(consumers))
			cmd.Env = append(os.Environ(), "AWS_EC2_METADATA_DISABLED=true")
			return drive(ctx, cmd, dir, nil, nil) // a row is readable only once it is in a columnar file
		}}, nil
}
