package simulation

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// faultySeeds is set in the processes that play the seeds of TestRunnerReportsFailures.
const faultySeeds = "NYALA_FAULTY_SEEDS"

// playFaulty fails in seed 1, panics in seed 2, and passes in the others.
func playFaulty(t *testing.T, seed uint64) {
	s := newSimulation(t, seed)
	defer s.end()
	s.note("a step")
	s.Happened("an event")
	s.Logger().Info("a node's message")
	switch seed {
	case 1:
		t.Fatal("a wrong row")
	case 2:
		go panic("a panic in a node")
		select {}
	}
	s.renewClients()
	s.StopAll()
}

// TestRunnerReportsFailures: a failed seed keeps its full trace, even after a panic, and the fixed
// seeds must cover each feature.
func TestRunnerReportsFailures(t *testing.T) {
	if os.Getenv(faultySeeds) != "" {
		runSeeds(t, seedSet{fixed: []uint64{3, 4}, features: []string{"an event", "a feature"}}, playFaulty)
		return
	}
	dir := t.TempDir()
	fails := func(flags ...string) string {
		cmd := exec.Command(os.Args[0], append(flags, "-test.run=^"+t.Name()+"$", "-sim.traces="+dir)...)
		cmd.Env = append(os.Environ(), faultySeeds+"=1", "NYALA_TEST_LOG=")
		output, err := cmd.CombinedOutput()
		if err == nil {
			t.Fatalf("%v passes:\n%s", flags, output)
		}
		return string(output)
	}
	if output := fails(); !strings.Contains(output, `"a feature" happened in none`) || strings.Contains(output, `"an event" happened`) {
		t.Errorf("want a failure for the missing feature alone, got:\n%s", output)
	}
	output := fails("-sim.seeds=3")
	traces, _ := filepath.Glob(filepath.Join(dir, "*"))
	if len(traces) != 2 {
		t.Fatalf("got the traces %q, want those of seeds 1 and 2:\n%s", traces, output)
	}
	for i, cause := range []string{"a wrong row", "a panic in a node"} {
		trace, err := os.ReadFile(traces[i])
		if !strings.Contains(output, traces[i]) {
			t.Errorf("the output does not name %s:\n%s", traces[i], output)
		}
		for _, want := range []string{"a step", "a node's message", "goroutine", cause} {
			if !strings.Contains(string(trace), want) {
				t.Errorf("%s lacks %q: %v", traces[i], want, err)
			}
		}
	}
}
