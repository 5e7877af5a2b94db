package main

// Rejects decisions by sentences. No type marks a sentence, so this goes by where a text comes from,
// and by what it is searched for.

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// releasedTexts is the only file that may match Nyala's own sentences.
const releasedTexts = "internal/codes/released.go"

// yamlMessages rewords the messages of the YAML library, which has no error types.
const yamlMessages = "configs/internal/yamldoc/syntax.go"

var (
	proseName = regexp.MustCompile(`(?i)^(reasons?|why|message|summary|remedy|headline|hint|warnings?|notes?|failing|waits|\w*error)$`)
	phrase    = regexp.MustCompile(`[a-z]{2}[:,;]? [a-z]{2}`)
)

func checkProse(p *program, report reporter) {
	s := findSentences(p)
	for m := range p.matches(releasedTexts, yamlMessages) {
		pattern := p.constantText(m.pattern)
		if p.Types[m.pattern].Value != nil && !strings.ContainsFunc(pattern, unicode.IsLetter) {
			continue // such as cutting the first line
		}
		_, literal := m.pattern.(*ast.BasicLit)
		_, computed := m.text.(*ast.CallExpr)
		// A field that is compared with a named constant, or with one word, holds a code.
		inSentence := (m.search || computed) && s.in(m.text)
		forPhrase := (m.search || literal) && phrase.MatchString(pattern)
		if inSentence || forPhrase {
			report(m.text, "decides by a sentence: use an error type, a field, or a code of package codes")
		}
	}
}

// sentences has the local variables that were assigned a sentence, or a part of one.
type sentences struct {
	*program
	variables map[types.Object]bool
}

func findSentences(p *program) sentences {
	s := sentences{p, map[types.Object]bool{}}
	for _, f := range p.files {
		for n := range ast.Preorder(f.File) {
			switch n := n.(type) {
			case *ast.AssignStmt:
				for i, to := range n.Lhs {
					s.assign(to, n.Rhs[min(i, len(n.Rhs)-1)])
				}
			case *ast.RangeStmt:
				s.assign(n.Value, n.X)
			case *ast.CallExpr:
				s.assignParameters(n)
			}
		}
	}
	return s
}

func (s sentences) assign(to, from ast.Expr) {
	if name, ok := to.(*ast.Ident); ok && s.in(from) {
		s.variables[s.ObjectOf(name)] = true
	}
}

// assignParameters follows the elements of a list into a callback, as in slices.ContainsFunc.
func (s sentences) assignParameters(call *ast.CallExpr) {
	for _, arg := range call.Args {
		if callback, ok := arg.(*ast.FuncLit); ok {
			for _, field := range callback.Type.Params.List {
				for _, name := range field.Names {
					s.assign(name, call.Args[0])
				}
			}
		}
	}
}

// isProse reports whether a declaration holds sentences. Text also names data in lower packages.
func isProse(o types.Object) bool {
	if strings.EqualFold(o.Name(), "text") {
		return slices.Contains([]string{"api", "codes", "status", "web"}, o.Pkg().Name())
	}
	return proseName.MatchString(o.Name()) || o.Type() == errorType
}

// in reports whether an expression's value may contain a sentence.
func (s sentences) in(e ast.Expr) bool {
	call, isCall := e.(*ast.CallExpr)
	if !isCall {
		named := s.named(e)
		return named != nil && (s.variables[named] || isProse(named))
	}
	from, _, _ := strings.Cut(s.callee(call), ".")
	if passesText[from] || s.Types[call.Fun].IsType() {
		return slices.ContainsFunc(call.Args, s.in)
	}
	return s.in(call.Fun)
}

var (
	errorType = types.Universe.Lookup("error").Type()
	// passesText has the packages whose functions return what they are passed, in some form.
	passesText = map[string]bool{"bytes": true, "cmp": true, "fmt": true, "slices": true, "strings": true}
)
