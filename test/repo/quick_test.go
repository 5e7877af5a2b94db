package repo

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// runQuick runs .ci/quick in a folder, and returns its output.
func runQuick(t *testing.T, dir, argument string) string {
	script, err := filepath.Abs(".ci/quick")
	if err != nil {
		t.Fatal(err)
	}
	return mustRun(t, dir, "sh", script, argument)
}

// skippedByQuick returns the pattern of the tests that make test omits in a folder.
func skippedByQuick(t *testing.T, dir string) string {
	return strings.TrimPrefix(strings.TrimSpace(runQuick(t, dir, "echo")), "-test.skip=")
}

func TestQuickOmitsSlowTestsAndClusterTests(t *testing.T) {
	s := sandbox{t, t.TempDir()}
	s.write("a_test.go", "package a\n\nfunc TestUnit(t *testing.T) {}\n\n//nyala:slow\nfunc TestSlow(t *testing.T) {}\n")
	s.write("b_test.go", "package a_test\n\nfunc TestExternal(t *testing.T) {}\n\n//nyala:quick\nfunc TestQuick(t *testing.T) {}\n")
	if got, want := skippedByQuick(t, s.dir), "^(TestSlow)$"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	s.write("c_test.go", "package a_test\n\nimport \"nyala/connector/internal/clustertest\"\n")
	if got, want := skippedByQuick(t, s.dir), "^(TestSlow|TestExternal)$"; got != want {
		t.Errorf("with a cluster: got %s, want %s", got, want)
	}
}

func TestQuickHidesSlowPackagesWithoutAQuickTest(t *testing.T) {
	s := sandbox{t, t.TempDir()}
	s.write("go.mod", "module example\n")
	s.write("a/unit_test.go", "package a\n")
	s.write("a/cluster_test.go", "package a_test\n\nimport \"nyala/connector/internal/clustertest\"\n")
	s.write("a/helper_test.go", "package a_test\n")
	s.write("b/b.go", "package b\n")
	s.write("b/main_test.go", "package b\n\n//nyala:slow\nfunc TestMain() {}\n")
	s.write("c/main_test.go", "package c_test\n\n//nyala:slow\nfunc TestMain() {}\n")
	s.write("c/quick_test.go", "package c_test\n\n//nyala:quick\nfunc TestQuick() {}\n")
	s.write("overlay.json", runQuick(t, s.dir, "--overlay"))

	got := mustRun(t, s.dir, "go", "list", "-overlay", "overlay.json", "-f", "{{.TestGoFiles}} {{.XTestGoFiles}}", "./...")
	if want := "[unit_test.go] []\n[] []\n[] [main_test.go quick_test.go]\n"; got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}

// The gate relies on this to run the slow tests. So does anyone who selects a test by its name.
func TestOnlyPlainMakeTestOmitsTests(t *testing.T) {
	for variable, want := range map[string]bool{"RAPID_SEED=0": true, "PACKAGES=./...": false, "ARGS=-run=Model": false} {
		if out := mustRun(t, ".", "make", "--dry-run", "test", variable); strings.Contains(out, ".ci/quick") != want {
			t.Errorf("make test %s runs:\n%s", variable, out)
		}
	}
}

// A folder that has only tests, such as the simulation, may leave them all to the gate.
//
//nyala:slow
func TestEachPackageHasAQuickTest(t *testing.T) {
	files, _ := sourceFiles(t)
	tests := map[string][]string{} // by folder
	hasCode := map[string]bool{}
	for _, f := range files {
		if !f.test && len(f.Decls) > 0 {
			hasCode[f.dir()] = true
		}
		for _, decl := range f.Decls {
			if name := nameOfTest(f, decl); name != "" && buildConstraint(f) == nil && !usesShort(decl) {
				tests[f.dir()] = append(tests[f.dir()], name)
			}
		}
	}
	for dir, names := range tests {
		if left := slices.DeleteFunc(names, regexp.MustCompile(skippedByQuick(t, dir)).MatchString); len(left) == 0 && hasCode[dir] {
			t.Errorf("make test runs no test of %s: end the comment of a fast one with //nyala:quick", dir)
		}
	}
}
