package remedytest

import (
	"strings"
	"testing"
)

func TestCommandsEndWhereTheProseContinues(t *testing.T) {
	for text, want := range map[string]string{
		"nyala connector seek app --to app:0:7; it is lost":      "nyala connector seek app --to app:0:7 x",
		"nyala apply --rebuild instead, or wait":                 "nyala apply --rebuild x",
		"nyala dead-letters delete --contains TEXT --purge. See": "nyala dead-letters delete --contains x --purge",
		"nyala config pull | nyala apply - --yes) is missing":    "nyala config pull | nyala apply - --yes x",
	} {
		if got := strings.Join(filledIn(commandLine(text), []string{"x"}), " "); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestQuotesLeaveOnlyValuesOpen(t *testing.T) {
	for quote, want := range map[string]int{"type to %s (or %s)": 11, "type to %s with": -1, "its.type": -1} {
		if got := findQuote("change its type to int64 (or text)", quote); got != want {
			t.Errorf("%s: got %d, want %d", quote, got, want)
		}
	}
}
