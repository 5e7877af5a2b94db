package utctime

// Tests of which sessions get the macros. test/interop/engines runs them.

import (
	"slices"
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
	if got := len(SetupShell(testedVersion, slices.Repeat([]string{"events"}, 100_000))); got == 0 || got >= 128<<10 {
		t.Errorf("got %d bytes, want less than 128 KiB", got)
	}
}

func TestOnlyQueriesWithPositionalCallsGetMacros(t *testing.T) {
	for query, want := range map[string]bool{
		"select EXTRACT (dow from ts)": true, "select today(), day": false, `select time_bucket(w, ts, "offset" := o)`: false,
	} {
		if got := MayHelp(query); got != want {
			t.Errorf("%s: got %t, want %t", query, got, want)
		}
	}
}
