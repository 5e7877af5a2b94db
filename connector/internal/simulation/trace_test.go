package simulation

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime/pprof"
	"strings"
	"testing"
	"time"
)

// A seed fixes the faults, but not the scheduling of goroutines, so a failure may never repeat. Each
// run therefore writes its steps and the nodes' logs to a file as they happen, which survives a
// panic or a hang. The file is deleted if the run passes.

var simTraces = flag.String("sim.traces", filepath.Join(os.TempDir(), "nyala-traces"), "the directory for the traces of failed runs")

// traceLine names a run's trace in its output.
var traceLine = regexp.MustCompile(`(?m)^trace: (.+)$`)

// newTrace creates the trace file of a run.
func newTrace(t *testing.T, seed uint64) *os.File {
	if err := os.MkdirAll(*simTraces, 0o777); err != nil {
		t.Fatal(err)
	}
	test, _, _ := strings.Cut(t.Name(), "/")
	file, err := os.CreateTemp(*simTraces, fmt.Sprintf("%s-seed-%d-*.log", test, seed))
	if err != nil {
		t.Fatal(err)
	}
	if testing.Verbose() {
		fmt.Println("trace:", file.Name())
	}
	t.Cleanup(func() {
		err := file.Close()
		if t.Failed() {
			t.Logf("the full trace is %s", file.Name())
		} else if err = errors.Join(err, os.Remove(file.Name())); err != nil {
			t.Error(err)
		}
	})
	return file
}

// appendToTrace appends the output of a failed run to the trace that it names, and returns its path.
func appendToTrace(output string) (string, error) {
	m := traceLine.FindStringSubmatch(output)
	if m == nil {
		return "", errors.New("the run has no trace")
	}
	file, err := os.OpenFile(m[1], os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600) // the race detector fails a run after its cleanup
	if err != nil {
		return "", err
	}
	_, err = file.WriteString(output)
	return m[1], errors.Join(err, file.Close())
}

// note records a step of the simulation.
func (s *simulation) note(format string, args ...any) {
	line := fmt.Sprintf("%8.3fs ", time.Since(s.began).Seconds()) + fmt.Sprintf(format, args...)
	s.steps = append(s.steps, line)
	fmt.Fprintln(s.trace, line)
	if s.verbose() {
		fmt.Println(line)
	}
}

// verbose reports whether the steps are printed as they happen.
func (s *simulation) verbose() bool { return testing.Verbose() && !*simInside }

// traceFailure prints the steps, and adds the stacks of all goroutines to the trace.
func (s *simulation) traceFailure() {
	if !s.verbose() {
		s.T.Logf("seed %d:\n%s", s.Seed, strings.Join(s.steps, "\n"))
	}
	if err := pprof.Lookup("goroutine").WriteTo(s.trace, 1); err != nil {
		s.T.Log(err)
	}
}
