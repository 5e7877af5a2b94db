package decode

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
)

// Each reason has a counter from startup, so the list must be complete.
func TestReasonsAreComplete(t *testing.T) {
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, name := range names {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			v, ok := n.(*ast.ValueSpec)
			if !ok {
				return true
			}
			if of, ok := v.Type.(*ast.Ident); !ok || of.Name != "Reason" || len(v.Values) == 0 {
				return true
			}
			for i, name := range v.Names {
				if name.Name == "NoRow" || name.Name == "Wait" {
					continue // they cause no dead letters
				}
				found++
				text, err := strconv.Unquote(v.Values[i].(*ast.BasicLit).Value)
				if err != nil || !slices.Contains(Reasons, Reason(text)) {
					t.Errorf("Reasons lacks %s", name.Name)
				}
			}
			return true
		})
	}
	if found != len(Reasons) {
		t.Errorf("found %d constants, Reasons has %d", found, len(Reasons))
	}
}
