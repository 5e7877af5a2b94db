package repo

import (
	"fmt"
	"go/scanner"
	"go/token"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// avoided maps the worst words of docs/internals/style.md to their replacements. The patterns are in lower
// case, because a capitalized word may be an exported name, which cannot change.
var avoided = map[string]string{
	`mend(s|ed|ing)?`:                "repair, fix",
	`refus(e|es|ed|ing|al|als)`:      "reject",
	`(go|goes|going|went) on`:        "continue, resume",
	`for good`:                       "permanently",
	`for ever`:                       "forever, indefinitely",
	`anew`:                           "again, recreate",
	`at hand`:                        "available",
	`carr(y|ies|ied) out`:            "apply, execute",
	`tells? whether`:                 "report whether",
	`births?|deaths?|bur(y|ies|ied)`: "insert time, delete time, mark deleted",
	`patience`:                       "timeout",
	`[;,] of run`:                    "owned by the run goroutine",
	`safe to repeat`:                 "idempotent",
}

var (
	avoidedWord = regexp.MustCompile(`\b(` + strings.Join(slices.Sorted(maps.Keys(avoided)), "|") + `)\b`)
	// verbatim is text that is not ours to reword: code, quotations, names, and an error of the system.
	verbatim = regexp.MustCompile("`[^`]*`|\\\\?\"[\\w.-]+\\\\?\"|connection refused|[\\w*]+[_.]\\w+")
)

const lineColumns, tabColumns = 140, 4

// wordProblem names the first avoided word of a text, or returns "".
func wordProblem(text string) string {
	word := avoidedWord.FindString(verbatim.ReplaceAllString(text, "_"))
	for pattern, better := range avoided {
		if word != "" && regexp.MustCompile(`^(`+pattern+`)$`).MatchString(word) {
			return fmt.Sprintf("write %q, not %q", better, word)
		}
	}
	return ""
}

// goProblems checks the comments, messages and line lengths of a Go file. A message that the manual
// quotes is an interface, and a line inside a raw string cannot be wrapped.
func goProblems(name string, source []byte, manual string) (problems []string) {
	file := token.NewFileSet().AddFile(name, -1, len(source))
	var s scanner.Scanner
	s.Init(file, source, nil, scanner.ScanComments)
	raw := map[int]bool{}
	for pos, kind, text := s.Scan(); kind != token.EOF; pos, kind, text = s.Scan() {
		line := file.Line(pos)
		if kind == token.STRING {
			if text[0] == '`' {
				for i := range strings.Count(text, "\n") + 1 {
					raw[line+i] = true
				}
			}
			text = text[1 : len(text)-1]
			if !strings.Contains(text, " ") || strings.Contains(manual, "`"+text+"`") {
				continue
			}
		} else if kind != token.COMMENT {
			continue
		}
		if problem := wordProblem(text); problem != "" {
			problems = append(problems, fmt.Sprintf("%s:%d: %s", name, line, problem))
		}
	}
	for i, line := range strings.Split(string(source), "\n") {
		if columns := utf8.RuneCountInString(line) + (tabColumns-1)*strings.Count(line, "\t"); columns > lineColumns && !raw[i+1] {
			problems = append(problems, fmt.Sprintf("%s:%d: %d columns, want at most %d", name, i+1, columns, lineColumns))
		}
	}
	return problems
}

func TestStyle(t *testing.T) {
	var manual strings.Builder
	sources := map[string][]byte{}
	walk(t, true, func(name string) {
		page := strings.HasSuffix(name, ".md")
		if !page && !strings.HasSuffix(name, ".go") || name == "docs/internals/style.md" || name == "test/repo/style_test.go" {
			return
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if !page {
			sources[name] = text
			return
		}
		manual.Write(text)
		for i, line := range strings.Split(string(text), "\n") {
			if problem := wordProblem(line); problem != "" {
				t.Errorf("%s:%d: %s", name, i+1, problem)
			}
		}
	})
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		for _, problem := range goProblems(name, sources[name], manual.String()) {
			t.Error(problem)
		}
	}
}

func TestStyleRules(t *testing.T) {
	long := strings.Repeat("x", lineColumns)
	for source, want := range map[string]string{
		"// The node goes on.":                    `write "continue, resume", not "goes on"`,
		"var n int // a count; of run":            `write "owned by the run goroutine", not "; of run"`,
		`var s = "the write was refused"`:         `write "reject", not "refused"`,
		"var s = `lost\nfor good`":                `write "permanently", not "for good"`,
		"\t" + long[3:]:                           "141 columns, want at most 140",
		"\t" + long[4:]:                           "",
		"var s = `\n" + long + "x`":               "",
		`var s = "refused"`:                       "",
		`var s = "entry refused"`:                 "",
		"// Refused counts rows_refused, amended": "",
	} {
		got := strings.Join(goProblems("x.go", []byte(source), "the log says `entry refused`"), "\n")
		if !strings.HasSuffix(got, want) || want == "" && got != "" {
			t.Errorf("%q: got %q, want %q", source, got, want)
		}
	}
}
