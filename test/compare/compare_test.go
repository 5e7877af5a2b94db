package main

import (
	"context"
	"errors"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"nyala/tools/perf"
)

func TestReportComparesEqualReplicas(t *testing.T) {
	of := func(name string, replicas int, seconds ...time.Duration) *system {
		s := &system{name: name, replicas: replicas}
		for _, n := range seconds {
			s.runs = append(s.runs,
				perf.Drained{Readable: n * time.Second, Flushed: (n + 2) * time.Second, CPU: n * time.Second, Rows: 1000,
					Compactions: int(n)})
		}
		return s
	}
	var out strings.Builder
	err := report(&out, backlog{events: 1000}, []*system{of("Nyala", 3, 2, 9, 1), of("A", 3, 10), of("Nyala", 1, 1), of("B", 1, 4)})
	for _, want := range []string{`A .* 100 .* 5.00x .* 3.00x .* 0.20x`, `B .* 250 .* 4.00x .* 2.00x .* 0.25x`, `2 with 3 replicas`} {
		if err != nil || !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("got %v and\n%s\nwant %s", err, &out, want)
		}
	}
}

func TestRunChecksTheDriver(t *testing.T) {
	for script, want := range map[string]string{
		"echo ready 1; read x; echo readable; read x; echo flushed; read x; echo rows 9": "got 9 rows, want 10",
		"echo ready 1; read x; echo out of memory >&2; exit 3":                           "exit status 3\n    out of memory",
	} {
		s := &system{drain: func(ctx context.Context, _ backlog) (string, perf.Drained, error) {
			return drive(ctx, exec.Command("sh", "-c", script), t.TempDir(), nil, nil)
		}}
		if err := s.run(t.Context(), backlog{events: 10}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", script, err, want)
		}
	}
}

func TestRandomReportNeedsEveryOperation(t *testing.T) {
	ours, kudu, printed := rates{}, rates{}, "a line of the client's log\n"
	for _, op := range operations {
		if err := (rates{}).parse(printed); err == nil || !strings.Contains(err.Error(), op.name) {
			t.Errorf("got %v, want an error about %s", err, op.name)
		}
		ours[op.name], printed = []float64{9000, 100, 3000}, printed+"rate "+op.name+": 1.5E3\n"
	}
	var out strings.Builder
	if err := errors.Join(kudu.parse(printed), reportRandom(&out, ours, kudu)); err != nil ||
		!regexp.MustCompile(`100 keys .* 3,000 .* 1,500 .* 2.00x`).MatchString(out.String()) {
		t.Errorf("got %v and\n%s", err, &out)
	}
}
