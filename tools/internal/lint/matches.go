package main

// Finds the places that compare a text with another, or search it.

import (
	"go/ast"
	"go/token"
	"iter"
	"regexp"
)

// match is a test of a text against a pattern.
type match struct {
	text, pattern ast.Expr
	search        bool // as opposed to a comparison with a constant
}

var (
	searchFunction = regexp.MustCompile(
		`^((strings|bytes)\.(Contains|Count|Cut\w*|EqualFold|Has\w+|Index|LastIndex|Split\w*)|fmt\.Sscanf)$`)
	searchMethod = regexp.MustCompile(`^\(\*regexp\.Regexp\)\.(Find|Match)`)
)

// matches yields the matches of all files but the exempt ones.
func (p *program) matches(exempt ...string) iter.Seq[match] {
	return func(yield func(match) bool) {
		for _, f := range p.files {
			if f.within(exempt...) {
				continue
			}
			for n := range ast.Preorder(f.File) {
				for _, m := range p.matchesAt(n) {
					if (m.search || p.Types[m.pattern].Value != nil) && !yield(m) {
						return
					}
				}
			}
		}
	}
}

func (p *program) matchesAt(n ast.Node) (all []match) {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		if n.Op == token.EQL || n.Op == token.NEQ {
			return []match{{text: n.X, pattern: n.Y}, {text: n.Y, pattern: n.X}}
		}
	case *ast.SwitchStmt:
		for _, value := range caseValues(n) {
			all = append(all, match{text: n.Tag, pattern: value})
		}
	case *ast.CallExpr:
		if name := p.callee(n); searchFunction.MatchString(name) && len(n.Args) > 1 {
			return []match{{n.Args[0], n.Args[1], true}}
		} else if searchMethod.MatchString(name) {
			return []match{{n.Args[0], n.Fun, true}}
		}
	}
	return all
}

// caseValues returns the values with which a switch compares its tag.
func caseValues(s *ast.SwitchStmt) (values []ast.Expr) {
	if s.Tag != nil {
		for _, clause := range s.Body.List {
			values = append(values, clause.(*ast.CaseClause).List...)
		}
	}
	return values
}
