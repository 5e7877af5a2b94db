package repo

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strconv"
	"strings"
	"testing"
)

// rigPackage starts the processes of all suites, and waits for them.
const rigPackage = "test/internal/rig"

// pollingLoop stands for a for statement whose last clause is time.Sleep.
const pollingLoop = "a polling loop"

// replacedByRig maps what a suite may not use to its replacement.
var replacedByRig = map[string]string{
	"nyala/internal/launch.NewNodes": "rig.StartCluster",
	"nyala/internal/launch.Nodes":    "rig.Cluster",
	"nyala/internal/launch.Node":     "rig.Node",
	"nyala/internal/launch.Poll":     "rig.Wait",
	"nyala/test/kafka.Start":         "rig.Kafka",
	"nyala/tools/broker.Start":       "rig.FakeKafka",
	pollingLoop:                      "rig.Wait",
}

// besideRig has the exceptions, by file.
var besideRig = map[string]string{
	// These brokers belong to a process, and not to one test.
	"test/compare/main.go":                   "nyala/test/kafka.Start",
	"test/kafka/serve/main.go":               "nyala/test/kafka.Start",
	"test/faults/tablechanges/trial_test.go": "nyala/test/kafka.Start",
	"test/faults/overload/broker_test.go":    "nyala/tools/broker.Start",
}

// rigBypasses returns the keys of replacedByRig that a file uses although it may not.
func rigBypasses(f sourceFile) (found []string) {
	if topFolder(f.dir()) != "test" || f.dir() == rigPackage {
		return nil
	}
	packages := map[string]string{} // by the name that this file calls them
	for _, spec := range f.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		packages[localName(spec, imported)] = imported
	}
	ast.Inspect(f.File, func(n ast.Node) bool {
		used := ""
		switch n := n.(type) {
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok {
				used = packages[x.Name] + "." + n.Sel.Name
			}
		case *ast.ForStmt:
			if n.Post != nil && mentions(n.Post, "time.Sleep") {
				used = pollingLoop
			}
		}
		if replacedByRig[used] != "" && besideRig[f.name] != used {
			found = append(found, used)
		}
		return true
	})
	return found
}

// mentions reports whether some code has a selector, such as time.Sleep, that contains a text.
func mentions(code ast.Node, text string) bool {
	for n := range ast.Preorder(code) {
		if s, ok := n.(*ast.SelectorExpr); ok {
			if x, ok := s.X.(*ast.Ident); ok && strings.Contains(x.Name+"."+s.Sel.Name, text) {
				return true
			}
		}
	}
	return false
}

// skipsMissingProgram reports whether a function of a tagged test both looks for a program and
// skips.
func skipsMissingProgram(f sourceFile) bool {
	isTagged := len(f.Comments) > 0 && strings.HasPrefix(f.Comments[0].List[0].Text, "//go:build external")
	if !f.test || !isTagged {
		return false
	}
	for _, decl := range f.Decls {
		if mentions(decl, "exec.LookPath") && mentions(decl, ".Skip") {
			return true
		}
	}
	return false
}

func TestSuitesUseTheRigAndRequireTheirPrograms(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	files, _ := sourceFiles(t)
	for _, f := range files {
		for _, used := range rigBypasses(f) {
			t.Errorf("%s: uses %s: use %s of %s", f.name, used, replacedByRig[used], rigPackage)
		}
		if skipsMissingProgram(f) {
			t.Errorf("%s: skips a missing program: fail with its name, and add it to the suite in .ci/suite", f.name)
		}
	}
}

func TestBypassesOfTheRigAndSkipsAreFound(t *testing.T) {
	const source = `//go:build external

package p
import (l "nyala/internal/launch"; "nyala/test/kafka")
var _, _, _ = l.NewNodes, l.Resident, kafka.Start
func f() { for ; ; time.Sleep(1) { exec.LookPath("node"); t.Skipf("") } }`
	parsed, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution|parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]int{
		"test/faults/new/a_test.go": 3, "test/compare/main.go": 2, rigPackage + "/config.go": 0, "tools/demo/cluster.go": 0,
	} {
		if got := rigBypasses(sourceFile{name, true, parsed}); len(got) != want {
			t.Errorf("%s: got %q, want %d bypasses", name, got, want)
		}
	}
	if !skipsMissingProgram(sourceFile{"store/a_test.go", true, parsed}) {
		t.Error("the skip is not found")
	}
}
