package utctime

// Tests of which sessions get the macros. test/interop/engines runs them.

import (
	"strings"
	"testing"
)

func TestUntestedVersionsKeepTheirFunctions(t *testing.T) {
	for _, version := range []string{"", "v1.3.2", "v1.5.50", "v2.0.1"} {
		if got := SetupShell(version, nil); got != "" {
			t.Errorf("%q: got %d bytes of statements, want none", version, len(got))
		}
	}
	if got := Setup("v1.5.6"); !strings.Contains(got, " AS false\n") {
		t.Errorf("got macros that apply:\n%s", got)
	}
}

func TestShellSetupFitsInAnArgument(t *testing.T) {
	if got := len(SetupShell(testedVersion, functions)); got == 0 || got >= 128<<10 {
		t.Errorf("got %d bytes, want less than 128 KiB", got)
	}
}
