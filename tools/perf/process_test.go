package perf_test

import (
	"os"
	"testing"

	"nyala/connector/command"
	"nyala/tools/perf"
)

// TestMain also runs the broker and node processes, because perf re-executes this program for them.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && (os.Args[1] == "perf" || os.Args[1] == "run" || os.Args[1] == "access" || os.Args[1] == "version") {
		os.Exit(command.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.LookupEnv, command.Tools{Perf: perf.Command}))
	}
	os.Exit(m.Run())
}
