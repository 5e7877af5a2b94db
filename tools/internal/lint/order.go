package main

// Rejects unordered iteration in state machines, by which replicas would diverge.

import (
	"go/ast"
	"go/types"
	"path"
	"slices"
)

// unordered has the functions that visit a map in random order.
var unordered = []string{
	"maps.All", "maps.Keys", "maps.Values",
	"(*sync.Map).Range", "(reflect.Value).MapKeys", "(reflect.Value).MapRange", "(reflect.Value).Seq", "(reflect.Value).Seq2",
}

func checkOrder(p *program, report reporter) {
	for _, roots := range [][]types.Object{
		{p.lookup("connector/catalog", "Catalog", "Apply"), p.lookup("connector/catalog", "Catalog", "Restore")},
		{p.lookup("store", "Tablet", "Apply"), p.lookup("store", "Tablet", "Restore")},
	} {
		d := p.definitions(p.filesBelow(roots[0].Pkg()))
		for name, through := range p.reach(d, roots) {
			for _, code := range d[name] {
				for _, n := range p.unorderedIn(code, d) {
					report(n, "a state machine reaches this through %s: iterate over sorted keys", through.Name())
				}
			}
		}
	}
}

// filesBelow returns the files of a package, and of all that it imports. Packages above a state machine
// only observe it, and the file system is not part of its state.
func (p *program) filesBelow(top *types.Package) []file {
	below := map[string]bool{}
	for queue := []*types.Package{top}; len(queue) > 0; queue = queue[1:] {
		if name := queue[0].Path(); isOwn(name) && !below[name] {
			below[name], queue = true, append(queue, queue[0].Imports()...)
		}
	}
	return slices.DeleteFunc(slices.Clone(p.files), func(f file) bool { return !below[module+path.Dir(f.name)] || f.within("store/vfs/") })
}

func (p *program) unorderedIn(code ast.Node, d definitions) (found []ast.Node) {
	sorted := map[ast.Node]bool{}
	for n := range ast.Preorder(code) {
		switch n := n.(type) {
		case *ast.RangeStmt:
			if isMap(p.TypeOf(n.X)) {
				found = append(found, n)
			}
		case *ast.CallExpr:
			switch name := p.callee(n); name {
			case "slices.Sorted", "slices.SortedFunc":
				sorted[n.Args[0]] = true
			case "maps.DeleteFunc", "maps.EqualFunc":
				if !p.isPure(n.Args[len(n.Args)-1], d, map[types.Object]bool{}) {
					found = append(found, n)
				}
			default:
				if slices.Contains(unordered, name) && !sorted[n] {
					found = append(found, n)
				}
			}
		}
	}
	return found
}

// isMap reports whether a type is a map, or a type parameter that may be one.
func isMap(t types.Type) bool {
	switch t := t.Underlying().(type) {
	case *types.Map:
		return true
	case *types.Interface:
		return slices.ContainsFunc(slices.Collect(t.EmbeddedTypes()), isMap)
	case *types.Union:
		return slices.ContainsFunc(slices.Collect(t.Terms()), func(term *types.Term) bool { return isMap(term.Type()) })
	}
	return false
}
