package repo

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

const lineColumns, tabColumns = 140, 4

// longLines checks the line lengths of a Go file. A line inside a raw string cannot be wrapped.
func longLines(name string, source []byte) (problems []string) {
	file := token.NewFileSet().AddFile(name, -1, len(source))
	var s scanner.Scanner
	s.Init(file, source, nil, 0)
	raw := map[int]bool{}
	for pos, kind, text := s.Scan(); kind != token.EOF; pos, kind, text = s.Scan() {
		if kind == token.STRING && text[0] == '`' {
			for i := range strings.Count(text, "\n") + 1 {
				raw[file.Line(pos)+i] = true
			}
		}
	}

	for i, line := range strings.Split(string(source), "\n") {
		if columns := utf8.RuneCountInString(line) + (tabColumns-1)*strings.Count(line, "\t"); columns > lineColumns && !raw[i+1] {
			problems = append(problems, fmt.Sprintf("%s:%d: %d columns, want at most %d", name, i+1, columns, lineColumns))
		}
	}
	return problems
}

// make lint runs the tests whose names start with TestStyle.
func TestStyle(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	walk(t, true, func(name string) {
		if !strings.HasSuffix(name, ".go") {
			return
		}
		source := []byte(readFile(t, name))
		for _, problem := range append(longLines(name, source), syntaxProblems(name, source)...) {
			t.Error(problem)
		}
	})
}

func TestStyleOfLines(t *testing.T) {
	long := strings.Repeat("x", lineColumns)
	for source, want := range map[string]string{
		"\t" + long[3:]:             "x.go:1: 141 columns, want at most 140",
		"// " + long[2:]:            "x.go:1: 141 columns, want at most 140",
		"\t" + long[4:]:             "",
		"var s = `\n" + long + "x`": "",
	} {
		if got := strings.Join(longLines("x.go", []byte(source)), "\n"); got != want {
			t.Errorf("%q: got %q, want %q", source, got, want)
		}
	}
}

// outcome matches the variables that say whether a call has succeeded.
var outcome = regexp.MustCompile(`^(err|ok|reason|fault)$|[a-z]Err$`)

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
		return !slices.ContainsFunc(assign.Lhs, func(name ast.Expr) bool { return used[types.ExprString(name)] })
	}
	last := types.ExprString(assign.Lhs[len(assign.Lhs)-1])
	last = last[strings.LastIndex(last, ".")+1:]
	return assign.Tok != token.ASSIGN || len(assign.Rhs) > 1 || !outcome.MatchString(last) || !used[last]
}

// syntaxProblems checks the headers of the statements of a Go file.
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
