package main

// Recognizes predicates without side effects, which may visit a map in any order.

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
)

// pureLibrary matches the functions of the standard library that predicates may use.
var pureLibrary = regexp.MustCompile(
	`^(cmp\.|strings\.|strconv\.Parse|\(time\.\w+\)\.|(bytes|slices)\.(BinarySearch|Compare|Contains|Equal|Has|Index))`)

// isPure reports whether a function certainly has no side effects: it assigns only to its own
// variables, and uses only functions of which the same holds. seen ends recursion.
func (p *program) isPure(code ast.Node, d definitions, seen map[types.Object]bool) bool {
	escapes := func(e ast.Expr) bool {
		if field, ok := e.(*ast.SelectorExpr); ok && p.Selections[field] != nil && !p.Selections[field].Indirect() {
			e = field.X
		}
		name, ok := e.(*ast.Ident)
		return !ok || p.Uses[name] != nil && (p.Uses[name].Pos() < code.Pos() || p.Uses[name].Pos() > code.End())
	}
	for n := range ast.Preorder(code) {
		pure := true
		switch n := n.(type) {
		case *ast.AssignStmt:
			pure = !slices.ContainsFunc(n.Lhs, escapes)
		case *ast.IncDecStmt:
			pure = !escapes(n.X)
		case *ast.SendStmt, *ast.GoStmt:
			pure = false
		case *ast.UnaryExpr:
			pure = n.Op != token.ARROW
		case *ast.Ident:
			pure = p.isPureName(p.Uses[n], d, seen)
		}
		if !pure {
			return false
		}
	}
	return true
}

func (p *program) isPureName(o types.Object, d definitions, seen map[types.Object]bool) bool {
	if o == nil || seen[o] {
		return true
	}
	seen[o] = true
	if _, builtin := o.(*types.Builtin); builtin {
		return !slices.Contains([]string{"clear", "close", "copy", "delete"}, o.Name())
	}
	if f, ok := o.(*types.Func); ok && pureLibrary.MatchString(f.FullName()) {
		return true
	}
	if _, callable := o.Type().Underlying().(*types.Signature); !callable {
		return true
	}
	return d[o] != nil && !slices.ContainsFunc(d[o], func(code ast.Node) bool { return !p.isPure(code, d, seen) })
}
