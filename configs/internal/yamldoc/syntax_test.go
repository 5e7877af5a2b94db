package yamldoc

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// checkPositions checks the position of each scalar in a parsable file. An unquoted scalar starts
// there with its first word, and a quoted one with a quote.
func checkPositions(t testing.TB, text string) (scalars int) {
	t.Helper()
	src := NewSource("nyala.yaml", []byte(text))
	if len(src.invalid) > 0 {
		return 0
	}
	root := parseYAML(src, src.masked, func(Position, Problem) {})
	if root == nil {
		return 0
	}
	var walk func(n *Node)
	walk = func(n *Node) {
		for _, item := range n.Items {
			walk(item)
		}
		for _, e := range n.Entries {
			walk(e.Key)
			walk(e.Value)
		}
		if n.Kind > KindBool || strings.TrimSpace(n.Text) == "" {
			return
		}
		scalars++
		rest := string(src.Lines[n.At.Line-1][n.At.Column-1:])
		switch word := strings.Fields(n.Text)[0]; {
		case n.Quoted && !strings.ContainsAny(rest[:min(1, len(rest))], `"'|>`):
			t.Errorf("%q in quotes is placed at %d:%d: %q", n.Text, n.At.Line, n.At.Column, rest)
		case !n.Quoted && !strings.HasPrefix(rest, word):
			t.Errorf("%q is placed at %d:%d: %q", n.Text, n.At.Line, n.At.Column, rest)
		}
	}
	walk(root)
	return scalars
}

func TestPositions(t *testing.T) {
	text := `# a comment, é

first:   1   # spaces   
"quoted" : 'it''s'
é: {日本: [a, "b", 'c', ${env:X:-[,:#}], type: decimal(10, 2), x: -5, y: .5}
list:
- one
-   two   
- - nested
  - deeper: "with \"escapes\" \u00e9"   # comment
    next: plain text with spaces
-  |
   block
- >-
   folded
- "over  
  two lines"
- plain over
  two lines
key with spaces: http://host:80/path#fragment  	 
empty:
last: 2026-01-01T00:00:00Z
flow: {hosts: [kafka-1:9092, x:1], "a":1}`
	for _, text := range []string{text, "\ufeff" + text, strings.ReplaceAll(text, "\n", "\r\n"), strings.ReplaceAll(text, "\n", "\r"),
		"---\n" + text + "\n...\n"} {
		if n := checkPositions(t, text); n != 39 {
			t.Errorf("got %d scalars, want 39, in %q", n, text)
		}
	}
}

// TestMask checks that masking preserves positions and is reversible.
func TestMask(t *testing.T) {
	for _, text := range []string{
		"{a: ${env:X}}", "${env:X:-a, [b]: {c} #d}", "$${x}", "decimal(10, 2)", "decimal (1,2), decimal(3,4)", "${", "{a:b:c, d: ::e}",
	} {
		masked := mask(text)
		if got := unmask(masked); got != text {
			t.Errorf("%q: unmasked %q", text, got)
		}
		if len([]rune(masked)) != len([]rune(text)) {
			t.Errorf("%q: masking moved something", text)
		}
	}
	if got := mask("no references: [1, {2, \"x\":3}]"); got != "no references: [1, {2, \"x\":3}]" {
		t.Errorf("masked %q", got)
	}
}

// FuzzPositions checks the position of every scalar, starting from the configurations of the tests.
func FuzzPositions(f *testing.F) {
	for _, pattern := range []string{"../../examples/*.yaml", "../../testdata/malformed/*.yaml"} {
		files, _ := filepath.Glob(pattern)
		if len(files) == 0 {
			f.Fatalf("no file matches %s", pattern)
		}
		for _, file := range files {
			data, err := os.ReadFile(file)
			if err != nil {
				f.Fatal(err)
			}
			f.Add(string(data))
		}
	}
	f.Fuzz(func(t *testing.T, text string) { checkPositions(t, text) })
}
