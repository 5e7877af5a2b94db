package repo

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var quotedName = regexp.MustCompile("`([^`]+)`")

// The messages of the log that docs/reference/status.md explains are written by the code.
func TestReferenceHasLogMessagesOfToday(t *testing.T) {
	_, section, _ := strings.Cut(statusPage(t), "\n## Log messages\n")
	section, _, _ = strings.Cut(section, "\n## ")
	code, explained := strings.Join(nodeSources(t), "\n"), 0
	for line := range strings.Lines(section) {
		if !strings.HasPrefix(line, "| `") {
			continue
		}
		first, _, _ := strings.Cut(line[2:], " |")
		for _, m := range quotedName.FindAllStringSubmatch(first, -1) {
			explained++
			if !strings.Contains(code, `"`+m[1]+`"`) {
				t.Errorf("docs/reference/status.md explains the log message %q: no code writes it", m[1])
			}
		}
	}
	if explained < 5 {
		t.Errorf("docs/reference/status.md explains %d log messages, want at least 5", explained)
	}
}

func statusPage(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("docs/reference/status.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// nodeSources is the code of a node, file by file, without its tests.
func nodeSources(t *testing.T) (sources []string) {
	t.Helper()
	walk(t, false, func(name string) {
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") ||
			!slices.Contains([]string{"connector", "ingest", "raftlog", "store"}, topFolder(name)) {
			return
		}
		text, err := os.ReadFile(filepath.FromSlash(name))
		if err != nil {
			t.Fatal(err)
		}
		sources = append(sources, string(text))
	})
	return sources
}

var testName = regexp.MustCompile("`((?:Test|Fuzz)[A-Za-z0-9]+)(\\*?)`")

// The tests that docs/internals/testing.md names are there. A name that ends in * is the beginning of some.
func TestReferenceHasTestsOfToday(t *testing.T) {
	var code strings.Builder
	walk(t, false, func(name string) {
		if !strings.HasSuffix(name, "_test.go") {
			return
		}
		text, err := os.ReadFile(filepath.FromSlash(name))
		if err != nil {
			t.Fatal(err)
		}
		code.Write(text)
	})
	text, err := os.ReadFile("docs/internals/testing.md")
	if err != nil {
		t.Fatal(err)
	}
	named := testName.FindAllStringSubmatch(string(text), -1)
	if len(named) < 10 {
		t.Errorf("docs/internals/testing.md names %d tests, want at least 10", len(named))
	}
	for _, m := range named {
		want := "\nfunc " + m[1]
		if m[2] == "" {
			want += "("
		}
		if !strings.Contains(code.String(), want) {
			t.Errorf("docs/internals/testing.md names %s: there is no such test", m[1])
		}
	}
}
