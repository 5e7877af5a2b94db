package configs

import (
	"fmt"
	"strings"
	"testing"
)

func TestSmallDefinitionsCauseBoundedWork(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	lines := func(n int, format string) string {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, format, i)
		}
		return b.String()
	}
	for _, c := range []struct{ text, want string }{
		{"tables:\n" + strings.Repeat("- ", 8000) + "a", "nested 65 deep"},
		{"tables:\n" + strings.Repeat("? ", 8000) + "a", "nested 65 deep"},
		{"tables:\n" + strings.Repeat("- ", 40) + strings.Repeat("[", 40), "nested 65 deep"},
		{"tables: " + strings.Repeat(`["]", `, 100), "nested 65 deep"},
		{"connectors:\n-\n" + lines(5000, "  k%d: v\n"), "more than 4096 keys"},
		{"connectors: [{\n" + lines(5000, "  k%d: v,\n") + "}]", "more than 4096 keys"},
		{strings.Repeat("k", 16000) + ":\n" + lines(5000, "- %d\n"), "below long keys"},
		{"connectors:\n-\n" + lines(4000, "  k%d: v\n"), "101 errors"},
		{"connectors:\n" + lines(5000, "- k%d: v\n"), "101 errors"},
		{"connectors: [{name: a, where: '" + strings.Repeat("${env:A}", 100) + "'}]", "references expand"},
	} {
		s := Submission{Text: c.text, Env: map[string]string{"A": strings.Repeat("a", 1<<20)}}
		_, err := s.Resolve(&Config{}, func(*Config) []Rejection { return nil })
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%.40q: got %.300s, want %q", c.text, fmt.Sprint(err), c.want)
		}
	}
}
