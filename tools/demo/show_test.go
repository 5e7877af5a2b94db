package demo_test

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"nyala/connector/command"
	"nyala/tools/demo"
)

// TestMain also acts as nyala, for the demo's nodes and the commands that it suggests.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		os.Exit(command.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.LookupEnv, command.Tools{Demo: demo.Command}))
	}
	flag.Parse()
	if !testing.Short() {
		m.Run()
	}
}

// eagerUser is the demo's output. It runs each suggested command before the demo can continue, and
// presses Ctrl-C after the last one.
type eagerUser struct {
	bytes.Buffer
	t     *testing.T
	typed int
}

func (u *eagerUser) Write(p []byte) (int, error) {
	line := strings.TrimSpace(string(p))
	args, suggested := strings.CutPrefix(line, os.Args[0]+" ")
	if !suggested {
		return u.Buffer.Write(p)
	}
	u.typed++
	out, err := exec.Command("sh", "-c", line).CombinedOutput()
	if err != nil {
		u.t.Errorf("%s: %v\n%s", args, err, out)
	}
	if strings.Contains(args, "--limit 5") && bytes.Count(out, []byte("\n")) < 2 {
		u.t.Errorf("%s printed no rows:\n%s", args, out)
	}
	if strings.HasPrefix(args, "sql") {
		return len(p), syscall.Kill(os.Getpid(), syscall.SIGINT)
	}
	return len(p), nil
}

// TestDemo runs a short but complete demo with real processes. DuckDB is replaced by a script that
// succeeds, so nyala sql only shows that the catalog responds, and the gateway does not start.
func TestDemo(t *testing.T) {
	if testing.Short() {
		t.Skip("starts node processes, and runs in real time")
	}
	dir := filepath.Join(t.TempDir(), "demo")
	programs := t.TempDir()
	if err := os.WriteFile(filepath.Join(programs, "duckdb"), []byte("#!/bin/sh\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", programs+string(os.PathListSeparator)+os.Getenv("PATH"))
	out := eagerUser{t: t}
	var words bytes.Buffer
	status := command.Main([]string{"demo", "--for", "1m", "--rate", "5000", "--dir", dir}, strings.NewReader(""), &out, &words,
		os.LookupEnv, command.Tools{Demo: demo.Command})
	if status != 0 {
		t.Fatalf("exit status %d: %s\n%s", status, words.String(), out.String())
	}
	if out.typed != 5 {
		t.Errorf("it suggested %d commands, want 5:\n%s", out.typed, out.String())
	}
	for _, want := range []string{"healthy after", "produced = readable = exported: each of ", "the nodes stopped in", "kept: " + dir} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("it did not say %q:\n%s", want, out.String())
		}
	}
	if text := out.String(); strings.Count(text, "pip install duckdb-cli") != 1 || strings.Contains(text, "postgresql://") {
		t.Errorf("want one command that installs DuckDB, and no address of a gateway:\n%s", text)
	}
	if _, err := os.Stat(filepath.Join(dir, "exports", "events", "_manifest.json")); err != nil {
		t.Error(err)
	}
}
