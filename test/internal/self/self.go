package self

// The two roles of the test binary.

import (
	"os"
	"testing"

	"nyala/connector/command"
	"nyala/test/internal/rig"
)

// variable is set in the environment of a process that is to act as nyala.
const variable = "NYALA_TEST_SELF"

// Main runs the tests, or nyala if a test has started this process. Call it from TestMain.
func Main(m *testing.M) {
	if os.Getenv(variable) != "" {
		os.Exit(command.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.LookupEnv, command.Tools{}))
	}
	os.Exit(m.Run())
}

// Binary returns the path of the test binary, which acts as nyala until the test ends.
func Binary(t testing.TB) string {
	t.Setenv(variable, "1")
	return rig.Must(os.Executable())
}
