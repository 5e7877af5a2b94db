package repo

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"testing"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func requireProgram(t *testing.T, program string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("needs %s", program)
	}
}

// run returns a command's output and exit status. It waits until every process that inherited the
// output has ended.
func run(t *testing.T, dir, program string, args ...string) (string, int) {
	t.Helper()
	requireProgram(t, "bash")
	requireProgram(t, "make")
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	// The variables of the make that runs these tests must not reach the command.
	cmd.Env = slices.DeleteFunc(os.Environ(), regexp.MustCompile(`^(MAKE\w*|ARGS|PACKAGES)=`).MatchString)
	out, err := cmd.CombinedOutput()
	if exit := new(*exec.ExitError); err != nil && !errors.As(err, exit) {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

func mustRun(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	out, status := run(t, dir, program, args...)
	if status != 0 {
		t.Fatalf("%s %q: exit status %d:\n%s", program, args, status, out)
	}
	return out
}

// sandbox is a repository with the real scripts, and suites that take no time.
