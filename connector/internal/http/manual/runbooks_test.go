package manual

// These tests read the repository's own manual and code.

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
	"testing"
)

var repository = os.DirFS("../../../..")

func filesBelow(t *testing.T, dir, extension string) (names []string) {
	t.Helper()
	err := fs.WalkDir(repository, dir, func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == extension && !strings.HasSuffix(name, "_test.go") {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func TestEveryPageIsRenderedWithoutDeadLinks(t *testing.T) {
	m := New(repository)
	var check func(page string, elements []Element)
	check = func(page string, elements []Element) {
		for _, e := range elements {
			if target, local := strings.CutPrefix(e.Href, "/"); local {
				if _, err := m.Section(target); err != nil {
					t.Errorf("%s: %v", page, err)
				}
			}
			check(page, e.Children)
		}
	}
	for _, name := range filesBelow(t, "docs", ".md") {
		page, err := m.Page(name)
		if err != nil {
			t.Fatal(err)
		}
		check(name, page.blocks)
	}
}

// Features name their runbooks where they report a problem, so only the code lists them all.
func TestEveryRunbookHasASection(t *testing.T) {
	files, known := parseNode(t)
	m, checked := New(repository), map[string]bool{}
	for name, file := range files {
		ast.Inspect(file, func(node ast.Node) bool {
			if field, ok := node.(*ast.KeyValueExpr); ok && nameOf(field.Key) == "Runbook" {
				passedOn := nameOf(field.Value) == "runbook" // by package status, from its table or from a finding
				if !passedOn && !Reference.MatchString(known.text(field.Value)) {
					t.Errorf("%s: a Runbook is not a constant that names a page, so it cannot be checked", name)
				}
			}
			for _, reference := range Reference.FindAllString(known.text(node), -1) {
				checked[reference] = true
				if section, err := m.Section(reference); err != nil || len(section.Body) == 0 {
					t.Errorf("%s: %s has no text: %v", name, reference, err)
				}
			}
			return true
		})
	}
	if len(checked) < 20 || !checked["docs/operate/cold.md#when-cold-storage-is-down"] {
		t.Errorf("found only %v", checked)
	}
}

// constants are the definitions of the constants that name runbooks.
type constants map[string]ast.Expr

// parseNode returns those files of a node that may name a part of the manual.
func parseNode(t *testing.T) (map[string]*ast.File, constants) {
	t.Helper()
	files, known := map[string]*ast.File{}, constants{}
	for _, name := range filesBelow(t, "connector/internal", ".go") {
		source, err := fs.ReadFile(repository, name)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(source), "Runbook") && !Reference.Match(source) {
			continue
		}
		if files[name], err = parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution); err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(files[name]) {
			if spec, ok := node.(*ast.ValueSpec); ok && len(spec.Values) == 1 && strings.HasSuffix(spec.Names[0].Name, "Runbook") {
				known[spec.Names[0].Name] = spec.Values[0]
			}
		}
	}
	return files, known
}

// text evaluates a constant string, and returns "" for anything else.
func (c constants) text(node ast.Node) string {
	switch node := node.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(node.Value)
		return text
	case *ast.BinaryExpr:
		if left, right := c.text(node.X), c.text(node.Y); node.Op == token.ADD && left != "" && right != "" {
			return left + right
		}
	default:
		if value, ok := c[nameOf(node)]; ok {
			return c.text(value)
		}
	}
	return ""
}

// nameOf returns an identifier without its package, and "" for anything else.
func nameOf(node ast.Node) string {
	switch node := node.(type) {
	case *ast.Ident:
		return node.Name
	case *ast.SelectorExpr:
		return node.Sel.Name
	}
	return ""
}
