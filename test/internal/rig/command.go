package rig

// Running nyala commands and other programs.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"nyala/connector/api"
)

// CLI runs nyala commands. Only Binary is required.
type CLI struct {
	Binary string
	Dir    string   // the working directory; "" means the test's
	Env    []string // the environment to which the next fields are added; nil means the test's

	Server, Config, Token, CAFile string // NYALA_SERVER, NYALA_CONFIG, NYALA_TOKEN and NYALA_CA_FILE
}

// Command prepares a command, for a test that needs its input, its streams or its process.
func (c CLI) Command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, c.Binary, args...)
	cmd.Dir, cmd.Env = c.Dir, c.Env
	for name, value := range map[string]string{"SERVER": c.Server, "CONFIG": c.Config, "TOKEN": c.Token, "CA_FILE": c.CAFile} {
		if value != "" {
			cmd.Env = append(cmd.Environ(), "NYALA_"+name+"="+value)
		}
	}
	return cmd
}

// Run runs a command, and returns its standard output even if it fails. The error includes its
// standard error.
func (c CLI) Run(ctx context.Context, args ...string) ([]byte, error) {
	var stderr strings.Builder
	cmd := c.Command(ctx, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("nyala %s: %w: %s", strings.Join(args, " "), err, &stderr)
	}
	return out, err
}

// Status runs nyala status. A cluster that is not healthy is not an error here.
func (c CLI) Status(ctx context.Context) (s api.Status, err error) {
	out, err := c.Run(ctx, "status", "--json")
	if len(out) > 0 {
		err = json.Unmarshal(out, &s)
	}
	return s, err
}

// ExitStatus returns the exit status in an error from Run, or -1 if the command did not exit by
// itself.
func ExitStatus(err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	if err != nil {
		return -1
	}
	return 0
}

// Exec runs any other program in a directory, and ends the test with its output if it fails.
func Exec(t testing.TB, dir, program string, args ...string) {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}
