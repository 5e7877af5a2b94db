package main

// Checks that conditions are short, and hide no work.

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
)

// mixedTermsMax is the most terms in a condition that has both && and ||.
const mixedTermsMax = 5

// harmless matches the names of the functions that a term may call although they take a context or
// return an error. They only validate or parse a value, read the context, or pause.
var harmless = regexp.MustCompile(
	`\.(check([A-Z]\w*)?|Follows|Unmarshal(JSON)?|Err)$|^context\.Cause$|/access\.(Allows|Name)$|/wait\.Sleep$`)

// checkConditions examines each expression of && and ||. A signature stands in for an analysis of
// side effects, which would also report every cache, iterator and parser.
func checkConditions(p *program, report reporter) {
	for _, f := range p.files {
		for n := range ast.Preorder(f.File) {
			e, ok := n.(*ast.BinaryExpr)
			if !ok || !isLogical(e) {
				continue
			}
			ops := logicalOperators(e)
			if len(ops)+1 > mixedTermsMax && slices.Contains(ops, token.LAND) && slices.Contains(ops, token.LOR) {
				report(e, "more than %d terms mix && and ||: name some, or return early", mixedTermsMax)
			}
			ast.Inspect(e, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok && p.doesWork(call) {
					report(call, "%s takes a context or returns an error: call it outside && and ||", types.ExprString(call.Fun))
				}
				_, isFunction := n.(*ast.FuncLit)
				return !isFunction
			})
		}
	}
}

func isLogical(e *ast.BinaryExpr) bool { return e.Op == token.LAND || e.Op == token.LOR }

// logicalOperators returns the operators between the terms of a condition.
func logicalOperators(e ast.Expr) []token.Token {
	switch e := ast.Unparen(e).(type) {
	case *ast.UnaryExpr:
		return logicalOperators(e.X)
	case *ast.BinaryExpr:
		if isLogical(e) {
			return slices.Concat(logicalOperators(e.X), []token.Token{e.Op}, logicalOperators(e.Y))
		}
	}
	return nil
}

func (p *program) doesWork(call *ast.CallExpr) bool {
	isContext := func(e ast.Expr) bool { return p.TypeOf(e).String() == "context.Context" }
	mayFailOrBlock := p.TypeOf(call).String() == "error" || slices.ContainsFunc(call.Args, isContext)
	return mayFailOrBlock && !harmless.MatchString(p.callee(call))
}
