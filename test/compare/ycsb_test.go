package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
)

const ycsbOutput = `[OVERALL], Throughput(ops/sec), %d.5
[CLEANUP], Operations, %d
[CLEANUP], 99thPercentileLatency(us), 7
[INSERT], 99thPercentileLatency(us), 2500
[INSERT], Return=OK, 5
[SCAN], 99thPercentileLatency(us), 12000
[SCAN], Return=OK, 95
`

func TestYCSBChecksOperationsAndRows(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it reads /proc")
	}
	for _, c := range []struct {
		more string
		rows int64
		want string
	}{
		{"", 120, `E .* 4,000 .* 1.00x .*\| insert 2.5, scan 12.0 \|`},
		{"", 119, "got 119 rows, want 120"},
		{"[READ], Return=NOT_FOUND, 1", 120, "1 read operations ended with Return=NOT_FOUND"},
		{"[CLEANUP], Operations, 3", 120, "3 of 4 threads finished"},
	} {
		calls := 0
		b := benchmark{options: options{rows: 100, runs: 3, workloads: []string{"E"}},
			server: ycsbServer{pid: os.Getpid(), flush: func() error { return nil }, count: func() (int64, error) { return c.rows, nil }},
			client: func(_ context.Context, _ string, threads int, properties []string) (ycsbRun, error) {
				if want := fmt.Sprint("recordcount=", 100+5*max(calls-1, 0)); !slices.Contains(properties, want) {
					t.Errorf("got %q, want %s", properties, want)
				}
				calls++
				return parseYCSB(fmt.Sprintf(ycsbOutput, 1000*calls, threads)+c.more, threads)
			}}
		var out strings.Builder
		runs, err := b.run(t.Context())
		if err == nil {
			err = reportYCSB(&out, b.options, []ycsbResult{{"Nyala", runs}})
		}
		if got := fmt.Sprint(err, &out); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestInvalidFlagsAreRejected(t *testing.T) {
	_, err := parseOptions(strings.Fields("-binary sh,./missing -only all -systems kudu -workloads C,D,C -rows 1 -seconds 0 more"))
	for _, want := range []string{"a list needs", "./missing", "-only all", `"kudu"`, `"D"`, `"C"`, "-rows 1", "-seconds", `"more"`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
