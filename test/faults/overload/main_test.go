//go:build external && linux

package overload

import (
	"fmt"
	"os"
	"testing"
)

// roleVariable, if set, runs this binary as a test's subprocess instead of running the tests.
const roleVariable = "NYALA_OVERLOAD_ROLE"

func TestMain(m *testing.M) {
	var err error
	switch role := os.Getenv(roleVariable); role {
	case "":
		os.Exit(m.Run())
	case "broker":
		err = serveBroker(os.Stdin, os.Stdout)
	case "node":
		err = serveNode(os.Args[2:]) // after "run"
	default:
		err = fmt.Errorf("role %q is unknown", role)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "overload:", err)
		os.Exit(1)
	}
}
