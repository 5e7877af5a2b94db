package main

// Loads the module with its types. Unlike go/packages, this compiles only the libraries, which rarely
// change, so that it takes seconds after any edit.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/constant"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const module = "nyala/"

// unchecked are the directories that are not part of the product.
var unchecked = []string{"test/", "tools/", "internal/launch/", "connector/internal/clustertest/", "ingest/decode/decodetest/"}

// program is the type-checked module.
type program struct {
	types.Info
	positions *token.FileSet
	files     []file // those to check
	packages  map[string]*types.Package
	libraries types.Importer
}

type file struct {
	*ast.File
	name string // relative to the module's root
	text string
}

// within reports whether the file is one of some files, or is below one of some directories.
func (f file) within(prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(f.name, prefix) })
}

// listed is a package as go list describes it.
type listed struct {
	ImportPath, Export string
	GoFiles, Imports   []string
}

func list(root string, args ...string) (all []listed, err error) {
	command := exec.Command("go", append([]string{"list"}, args...)...)
	command.Dir, command.Stderr = root, os.Stderr
	out, err := command.Output()
	for in := json.NewDecoder(bytes.NewReader(out)); err == nil && in.More(); {
		all = append(all, listed{})
		err = in.Decode(&all[len(all)-1])
	}
	return all, err
}

func isOwn(importPath string) bool { return strings.HasPrefix(importPath, module) }

func load(root string) (*program, error) {
	own, err := list(root, "-deps", "-json=ImportPath,GoFiles,Imports", "./...") // each follows its imports
	if err != nil {
		return nil, err
	}
	own = slices.DeleteFunc(own, func(l listed) bool { return !isOwn(l.ImportPath) })
	p := &program{positions: token.NewFileSet(), packages: map[string]*types.Package{}, Info: types.Info{
		Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
		Selections: map[*ast.SelectorExpr]*types.Selection{},
	}}
	if err := p.findLibraries(root, own); err != nil {
		return nil, err
	}
	for _, l := range own {
		if err := p.add(root, l); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (p *program) findLibraries(root string, own []listed) error {
	args := []string{"-export", "-json=ImportPath,Export"}
	for _, l := range own {
		args = append(args, slices.DeleteFunc(l.Imports, isOwn)...)
	}
	libraries, err := list(root, args...)
	exports := map[string]string{}
	for _, l := range libraries {
		exports[l.ImportPath] = l.Export
	}
	p.libraries = importer.ForCompiler(p.positions, "gc", func(name string) (io.ReadCloser, error) { return os.Open(exports[name]) })
	return err
}

func (p *program) add(root string, l listed) (err error) {
	var trees []*ast.File
	for _, name := range l.GoFiles {
		name = path.Join(strings.TrimPrefix(l.ImportPath, module), name)
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return err
		}
		tree, err := parser.ParseFile(p.positions, name, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		trees = append(trees, tree)
		if f := (file{tree, name, string(text)}); !f.within(unchecked...) {
			p.files = append(p.files, f)
		}
	}
	p.packages[l.ImportPath], err = (&types.Config{Importer: p}).Check(l.ImportPath, p.positions, trees, &p.Info)
	return err
}

// Import implements types.Importer.
func (p *program) Import(name string) (*types.Package, error) {
	if own := p.packages[name]; own != nil {
		return own, nil
	}
	return p.libraries.Import(name)
}

// lookup returns a declaration that a check relies on, and then its field or method. It panics if
// there is none, so that a rename cannot disable the check.
func (p *program) lookup(dir, name string, members ...string) (found types.Object) {
	if in := p.packages[module+dir]; in != nil {
		found = in.Scope().Lookup(name)
	}
	for _, member := range members {
		if found != nil {
			found, _, _ = types.LookupFieldOrMethod(found.Type(), true, found.Pkg(), member)
		}
	}
	if found == nil {
		panic(fmt.Sprintf("lint: %s has no %s %s", dir, name, members))
	}
	return found
}

// named returns what an expression names, or nil. For an element of a collection, it is the collection.
func (p *program) named(e ast.Expr) types.Object {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return p.ObjectOf(e)
	case *ast.SelectorExpr:
		return p.ObjectOf(e.Sel)
	case *ast.IndexExpr:
		return p.named(e.X)
	case *ast.IndexListExpr:
		return p.named(e.X)
	}
	return nil
}

// callee returns the full name of the function that n calls, such as strings.Cut, or "".
func (p *program) callee(n ast.Node) string {
	if call, ok := n.(*ast.CallExpr); ok {
		if f, ok := p.named(call.Fun).(*types.Func); ok {
			return f.FullName()
		}
	}
	return ""
}

// constantText returns the string constants in an expression, joined.
func (p *program) constantText(e ast.Expr) (text string) {
	ast.Inspect(e, func(n ast.Node) bool {
		part, _ := n.(ast.Expr)
		value := p.Types[part].Value
		if value != nil && value.Kind() == constant.String {
			text += constant.StringVal(value)
		}
		return value == nil
	})
	return text
}
