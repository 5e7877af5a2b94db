package status

import (
	"fmt"
	"testing"

	"nyala/connector/api"
)

func TestFindingsFoldUnderTheirCause(t *testing.T) {
	of := func(kind, subject, severity string, because ...Cause) Finding {
		return Finding{Cause: Cause{kind, subject}, Severity: severity, Text: kind + subject, Because: because}
	}
	for name, test := range map[string]struct {
		findings []Finding
		want     string
	}{
		"one cause":       {[]Finding{of("a", "1", ""), of("a", "1", ""), of("a", "2", "")}, "degraded a1[] degraded a2[] "},
		"an absent cause": {[]Finding{of("a", "", "", Cause{"b", "1"}), of("b", "2", "")}, "degraded a[] degraded b2[] "},
		"a chain": {[]Finding{of("a", "", "", AnyOf("b")...), of("b", "1", "", AnyOf("c")...), of("c", "", "")},
			"degraded c[a b1] "},
		"a cycle":          {[]Finding{of("a", "", "", AnyOf("b")...), of("b", "", "", AnyOf("a")...)}, "degraded b[a] "},
		"the worst first":  {[]Finding{of("a", "", "ok"), of("b", "", ""), of("c", "", "down")}, "down c[] degraded b[] ok a[] "},
		"a note's effects": {[]Finding{of("a", "", "ok"), of("b", "", "down", AnyOf("a")...)}, "down a[b] "},
	} {
		got := ""
		for _, p := range fold(test.findings) {
			got += fmt.Sprintf("%s %s%s ", p.Severity, p.Text, p.Effects)
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestDeadLettersHaveTheirOwnRunbook(t *testing.T) {
	var m mergedConnector
	m.recent.Records, m.recent.Refused = 10, 5
	if got, want := m.rejectedFinding("").problem().Runbook, "docs/ingest/bad-records.md#dead-letters"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestPlainSentencesAreProblems(t *testing.T) {
	s := Builder{Status: api.Status{Cluster: "test"}}
	s.Warn("a note")
	s.Unhealthy("table a: it is wrong: fix it")
	s.Unhealthy("so is b")
	s.conclude()
	got := fmt.Sprintf("%t %s %q %q %d", s.Healthy, s.Headline, s.Reasons, s.Warnings, len(s.Problems))
	want := `false test is degraded: table a: it is wrong, and 1 more ["table a: it is wrong: fix it" "so is b"] ["a note"] 3`
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
