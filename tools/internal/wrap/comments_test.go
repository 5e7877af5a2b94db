package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// words returns a text of 5*count-1 columns.
func words(count int) string { return strings.TrimSpace(strings.Repeat("wörd ", count)) }

func TestWrapsOnlyParagraphsWithTooLongALine(t *testing.T) {
	const (
		before = "package x\n\n// A short\n// paragraph.\n//\n"
		after  = "//\tcode\n//\n//nyala:slow\nfunc f() {\n"
	)
	source := before + "// " + words(30) + "\n// end.\n" + after + "\t// " + words(28) + "\n}\n"
	want := before + "// " + words(19) + "\n// " + words(11) + " end.\n" + after +
		"\t// " + words(18) + "\n\t// " + words(10) + "\n}\n"

	name := filepath.Join(t.TempDir(), "x.go")
	if err := os.WriteFile(name, []byte(source), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := wrapFile(name); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(name); err != nil || string(got) != want {
		t.Errorf("got (%v):\n%s\nwant:\n%s", err, got, want)
	}
}

func TestKeepsLinesThatAreNotProse(t *testing.T) {
	long := words(30)
	for what, source := range map[string]string{
		"a line that passes":   "// " + words(27),
		"code":                 "var s = \"" + long + "\"",
		"a trailing comment":   "var n int // " + long,
		"a raw string":         "var s = `\n// " + long + "\n`",
		"a raw string's end":   "var s = `\n// " + long + "` // a comment",
		"a block comment":      "/*\n// " + long + "\n*/",
		"a directive":          "//nyala:allow kinds " + long,
		"an example":           "//\t" + long,
		"an item":              "//   - " + long,
		"an item at the start": "// 1. " + long,
		"aligned columns":      "// name  " + long,
		"one word":             "// " + strings.Repeat("x", 150),
	} {
		if got := string(wrapComments([]byte(source))); got != source {
			t.Errorf("%s became:\n%s", what, got)
		}
	}
}

func FuzzWrapKeepsTheWords(f *testing.F) {
	f.Add("package x\n\n// " + words(40) + "\n// Deprecated: use y.\nvar x int\n")
	f.Fuzz(func(t *testing.T, source string) {
		text := func(code string) string { return strings.Join(strings.Fields(strings.ReplaceAll(code, "/", "")), " ") }
		if wrapped := string(wrapComments([]byte(source))); text(wrapped) != text(source) {
			t.Errorf("the words changed:\n%s", wrapped)
		}
	})
}
