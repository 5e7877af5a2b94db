package main

// Checks that switches cover all column kinds.

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// checkKinds requires each switch on a column kind to list all kinds. A default does not count,
// because it would admit a new kind without a decision.
func checkKinds(p *program, report reporter) {
	kind := p.lookup("store/schema", "Kind")
	all := constantsOf(kind)
	for _, f := range p.files {
		for n := range ast.Preorder(f.File) {
			s, ok := n.(*ast.SwitchStmt)
			if !ok || s.Tag == nil || !types.Identical(p.TypeOf(s.Tag), kind.Type()) {
				continue
			}
			var missing []string
			for _, c := range all {
				if !slices.ContainsFunc(caseValues(s), func(e ast.Expr) bool { return p.Types[e].Value == c.Val() }) {
					missing = append(missing, c.Name())
				}
			}
			if missing != nil {
				report(s, "the switch lacks %s", strings.Join(missing, ", "))
			}
		}
	}
}

// constantsOf returns the exported constants of a type, in the order of their declarations.
func constantsOf(t types.Object) (all []*types.Const) {
	scope := t.Pkg().Scope()
	for _, name := range scope.Names() {
		if c, ok := scope.Lookup(name).(*types.Const); ok && c.Exported() && types.Identical(c.Type(), t.Type()) {
			all = append(all, c)
		}
	}
	slices.SortFunc(all, func(a, b *types.Const) int { return int(a.Pos() - b.Pos()) })
	return all
}
