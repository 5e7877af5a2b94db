package main

// Finds the code that a function can reach. It errs on the side of too much: naming a function counts
// as calling it, and a call through an interface reaches every implementation in the module.

import (
	"go/ast"
	"go/types"
)

// definitions has the code behind each name: a function's body, or the values that a package's
// variable or a field of function type is given.
type definitions map[types.Object][]ast.Node

func (p *program) definitions(files []file) definitions {
	d := definitions{}
	assign := func(to, value ast.Expr) {
		v, ok := p.named(to).(*types.Var)
		if !ok {
			return
		}
		if _, callback := p.TypeOf(value).Underlying().(*types.Signature); callback || v.Kind() == types.PackageVar {
			d[v.Origin()] = append(d[v.Origin()], value)
		}
	}
	for _, f := range files {
		for n := range ast.Preorder(f.File) {
			switch n := n.(type) {
			case *ast.FuncDecl:
				d[p.Defs[n.Name]] = []ast.Node{n}
			case *ast.ValueSpec:
				for i, value := range n.Values {
					assign(n.Names[i], value)
				}
			case *ast.AssignStmt:
				for i, value := range n.Rhs {
					assign(n.Lhs[i], value)
				}
			case *ast.KeyValueExpr:
				assign(n.Key, n.Value)
			}
		}
	}
	return d
}

// reach returns the names that the roots reach, each with the one through which it was found.
func (p *program) reach(d definitions, roots []types.Object) map[types.Object]types.Object {
	through := map[types.Object]types.Object{}
	for _, root := range roots {
		through[root] = root
	}
	for queue := roots; len(queue) > 0; queue = queue[1:] {
		for _, next := range append(p.usedIn(d[queue[0]]), d.implementations(queue[0])...) {
			if through[next] == nil {
				through[next], queue = queue[0], append(queue, next)
			}
		}
	}
	return through
}

func (p *program) usedIn(code []ast.Node) (used []types.Object) {
	for _, root := range code {
		for n := range ast.Preorder(root) {
			name, _ := n.(*ast.Ident)
			switch o := p.Uses[name].(type) {
			case *types.Func:
				used = append(used, o.Origin())
			case *types.Var:
				used = append(used, o.Origin())
			}
		}
	}
	return used
}

// implementations returns the methods that a call of an interface's method may run. A type may get its
// other methods by embedding, so only the name and the signature count.
func (d definitions) implementations(o types.Object) (all []types.Object) {
	method, ok := o.(*types.Func)
	if !ok || method.Signature().Recv() == nil || !types.IsInterface(method.Signature().Recv().Type()) {
		return nil
	}
	for other := range d {
		if other.Name() == method.Name() && types.Identical(other.Type(), method.Type()) {
			all = append(all, other)
		}
	}
	return all
}
