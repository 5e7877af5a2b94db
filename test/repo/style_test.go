package repo

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"go/types"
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
	if word == "" {
		return ""
	}
	return advice(avoided, word)
}

// advice names the replacement of a word that matches one of the patterns of a list.
func advice(list map[string]string, word string) string {
	for pattern, better := range list {
		if regexp.MustCompile(`^(` + pattern + `)$`).MatchString(word) {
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
			if !strings.Contains(text, " ") {
				continue
			}
		} else if kind != token.COMMENT {
			continue
		}
		problem := wordProblem(text)
		if problem == "" {
			continue
		}
		// Searching the manual is slow, so it comes last.
		if documented := kind == token.STRING && strings.Contains(manual, "`"+text+"`"); !documented {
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

//nyala:slow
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
		for _, problem := range append(goProblems(name, sources[name], manual.String()), syntaxProblems(name, sources[name])...) {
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

// retired maps the words that no declared name may contain to their replacements.
var retired = map[string]string{
	`coming`:             "pending",
	`in force`:           "active",
	`life|lives`:         "incarnation, lifetime",
	`said`:               "reports",
	`fallen`:             "rewind",
	`births?|born`:       "insert time",
	`lookout|sighting`:   "watcher, round",
	`brisk`:              "usual",
	`patience`:           "timeout",
	`remember(ed)?`:      "record, cache",
	`refus(e|ed|al|als)`: "reject",
	`(go|goes) on`:       "continue",
}

// promised are the names with a retired word that a release has exported.
var promised = strings.Fields(`Coming ComingSettings InForce VersionInForce Life WithLife Said Fallen Birth Births BornIn Lookout
	Patience Remember Refuse Refused RefusedError Refusal Refusals ReplayRefusal RefuseUnknownFields ErrRangeRefused`)

var (
	retiredWord = regexp.MustCompile(`\b(` + strings.Join(slices.Sorted(maps.Keys(retired)), "|") + `)\b`)
	wordOfName  = regexp.MustCompile(`[A-Z]?[a-z]+`)
	// outcome matches the variables that say whether a call has succeeded.
	outcome = regexp.MustCompile(`^(err|ok|reason|fault)$|[a-z]Err$`)
)

// declared returns the names that a node declares.
func declared(n ast.Node) (names []*ast.Ident) {
	var left []ast.Expr
	switch n := n.(type) {
	case *ast.FuncDecl:
		return []*ast.Ident{n.Name}
	case *ast.TypeSpec:
		return []*ast.Ident{n.Name}
	case *ast.ValueSpec:
		return n.Names
	case *ast.Field:
		return n.Names
	case *ast.AssignStmt:
		if n.Tok == token.DEFINE {
			left = n.Lhs
		}
	case *ast.RangeStmt:
		if n.Tok == token.DEFINE {
			left = []ast.Expr{n.Key, n.Value}
		}
	}
	for _, e := range left {
		if name, ok := e.(*ast.Ident); ok {
			names = append(names, name)
		}
	}
	return names
}

// nameProblem names the first retired word of a name in a file, or returns "".
func nameProblem(file, name string) string {
	if slices.Contains(promised, name) && !strings.Contains("/"+file, "/internal/") && !strings.HasSuffix(file, "_test.go") {
		return ""
	}
	word := retiredWord.FindString(strings.ToLower(strings.Join(wordOfName.FindAllString(name, -1), " ")))
	if word == "" {
		return ""
	}
	return name + ": " + advice(retired, word)
}

// header returns the init statement of an if or a switch, and the expressions that it tests.
func header(n ast.Node) (init ast.Stmt, tested []ast.Node) {
	switch n := n.(type) {
	case *ast.IfStmt:
		return n.Init, []ast.Node{n.Cond}
	case *ast.TypeSwitchStmt:
		return n.Init, []ast.Node{n.Assign}
	case *ast.SwitchStmt:
		if n.Tag != nil {
			tested = append(tested, n.Tag)
		}
		for _, clause := range n.Body.List {
			for _, e := range clause.(*ast.CaseClause).List {
				tested = append(tested, e)
			}
		}
		return n.Init, tested
	}
	return nil, nil
}

// hidesStatement reports whether n is an if or a switch whose init statement should stand on its own
// line. It may declare a variable that is tested, or assign the results of one expression, of which
// the last is a tested outcome.
func hidesStatement(n ast.Node) bool {
	init, tested := header(n)
	assign, ok := init.(*ast.AssignStmt)
	if !ok {
		return init != nil
	}
	used := map[string]bool{}
	for _, e := range tested {
		for n := range ast.Preorder(e) {
			if name, ok := n.(*ast.Ident); ok {
				used[name.Name] = true
			}
		}
	}
	if assign.Tok == token.DEFINE {
		return !slices.ContainsFunc(declared(assign), func(name *ast.Ident) bool { return used[name.Name] })
	}
	last := types.ExprString(assign.Lhs[len(assign.Lhs)-1])
	last = last[strings.LastIndex(last, ".")+1:]
	return assign.Tok != token.ASSIGN || len(assign.Rhs) > 1 || !outcome.MatchString(last) || !used[last]
}

// syntaxProblems checks the declared names of a Go file, and the headers of its statements.
func syntaxProblems(name string, source []byte) (problems []string) {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, name, source, parser.SkipObjectResolution)
	if err != nil {
		return []string{err.Error()}
	}
	for n := range ast.Preorder(file) {
		if hidesStatement(n) {
			problems = append(problems, fmt.Sprintf("%s:%d: move the init statement to its own line", name, set.Position(n.Pos()).Line))
		}
		for _, id := range declared(n) {
			if problem := nameProblem(name, id.Name); problem != "" {
				problems = append(problems, fmt.Sprintf("%s:%d: %s", name, set.Position(id.Pos()).Line, problem))
			}
		}
	}
	return problems
}

func TestStyleOfHeaders(t *testing.T) {
	for statement, hides := range map[string]bool{
		"if t.Replicas = 1; t.IsSystem() {}":            true,
		"if n = next(); n > 0 {}":                       true,
		"if n++; n > 3 {}":                              true,
		"if cancel(); err != nil {}":                    true,
		"if n := next(); err != nil {}":                 true,
		"if err = f(); done {}":                         true,
		"if n, err = 0, f(); err != nil {}":             true,
		"if done {} else if n -= 2; n < 0 {}":           true,
		"switch at = skip(at); { case at < 0: }":        true,
		"switch n = 1; v.(type) {}":                     true,
		"if err := f(); err != nil {}":                  false,
		"if n, s.err = f(); s.err != nil {}":            false,
		"if v, ok := m[k]; ok {}":                       false,
		"if v, ok = m[k]; !ok {}":                       false,
		"switch n := next(); { case done, n > limit: }": false,
	} {
		if got := syntaxProblems("x.go", []byte("package x; func f() { "+statement+" }")); (len(got) > 0) != hides ||
			hides && !strings.HasSuffix(got[0], "to its own line") {
			t.Errorf("%s: got %q, want a finding: %v", statement, got, hides)
		}
	}
}

func TestStyleOfNames(t *testing.T) {
	for _, c := range []struct{ file, source, want string }{
		{"x.go", "type comingVersion int", `comingVersion: write "pending", not "coming"`},
		{"x.go", "func SettingsInForce() {}", `write "active", not "in force"`},
		{"x.go", "func f(life int) {}", `not "life"`},
		{"x.go", "const standbyPatience = 1", `not "patience"`},
		{"x.go", "func f() { said := 1 }", `not "said"`},
		{"x.go", "func f() { for _, born := range x {} }", `not "born"`},
		{"internal/x/x.go", "type T struct{ Life int }", `not "life"`},
		{"x.go", "type T struct{ Life int }", ""},
		{"x.go", "var incoming, lifetime = k.Coming, k.Life", ""},
	} {
		got := strings.Join(syntaxProblems(c.file, []byte("package x; "+c.source)), "\n")
		if !strings.HasSuffix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s in %s: got %q, want %q", c.source, c.file, got, c.want)
		}
	}
}
