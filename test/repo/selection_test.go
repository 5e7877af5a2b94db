package repo

import (
	"go/ast"
	"go/build/constraint"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// buildConstraint returns a file's go:build expression, or nil.
func buildConstraint(f sourceFile) constraint.Expr {
	for _, group := range f.Comments {
		for _, c := range group.List {
			if expr, err := constraint.Parse(c.Text); err == nil && c.Pos() < f.Package {
				return expr
			}
		}
	}
	return nil
}

// nameOfTest returns the name of a test function, or "" for any other declaration.
func nameOfTest(f sourceFile, decl ast.Decl) string {
	fn, ok := decl.(*ast.FuncDecl)
	if ok && f.test && fn.Recv == nil && strings.HasPrefix(fn.Name.Name, "Test") && fn.Name.Name != "TestMain" {
		return fn.Name.Name
	}
	return ""
}

func usesShort(decl ast.Decl) bool {
	for node := range ast.Preorder(decl) {
		if s, ok := node.(*ast.SelectorExpr); ok && s.Sel.Name == "Short" {
			if pkg, ok := s.X.(*ast.Ident); ok && pkg.Name == "testing" {
				return true
			}
		}
	}
	return false
}

// make test-long finds its tests by their text. It would miss a test that is shortened in a helper,
// or in a file that needs a build tag.
//
//nyala:slow
func TestLongTestsAreThoseThatShortChanges(t *testing.T) {
	seeded := []string{"TestSimulation", "TestHealingSimulation", "TestLastingSimulation", "TestLostObjectSimulation"} // make test-seeds
	files, set := sourceFiles(t)
	var want []string
	for _, f := range files {
		for _, decl := range f.Decls {
			switch name := nameOfTest(f, decl); {
			case !usesShort(decl):
			case name == "" || buildConstraint(f) != nil:
				t.Errorf("%s: call testing.Short only in the body of a test, in a file without build tags", set.Position(decl.Pos()))
			case !slices.Contains(seeded, name):
				want = append(want, path.Join(module, f.dir())+" "+name)
			}
		}
	}
	var got []string
	for line := range strings.Lines(mustRun(t, ".", ".ci/go-test", "long", "invariants", "./...")) {
		if strings.HasPrefix(line, "go: downloading ") { // the module cache was empty
			continue
		}
		pkg, names, _ := strings.Cut(strings.TrimSuffix(line, ")$\n"), " -run=^(")
		for name := range strings.SplitSeq(names, "|") {
			got = append(got, pkg+" "+name)
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("make test-long runs\n%q, want\n%q", got, want)
	}
}

func TestNamedTestsMustExist(t *testing.T) {
	out := mustRun(t, ".", ".ci/go-test", "TestStyle|TestNamedTestsMust.*", "invariants", "./test/repo ./offsets")
	if want := "nyala/test/repo -run=^(TestNamedTestsMustExist|TestStyle)$\n"; out != want {
		t.Errorf("got %q, want %q", out, want)
	}
	out, status := run(t, ".", ".ci/go-test", "TestStyle|TestRenamed", "invariants", "./test/repo", "-count=1")
	if status != 1 || !strings.Contains(out, "no test matches TestRenamed") {
		t.Errorf("a missing test: exit status %d: %s", status, out)
	}
}

var tiers = []string{"release", "nightly"}

// suiteRow is a row of .ci/suites.txt.
type suiteRow struct {
	arguments    []string // of make; the first is the target
	tier         string   // release or nightly
	part, budget int
	paths        []string
}

func suiteRows(t *testing.T) (rows []suiteRow) {
	for line := range strings.Lines(strings.ReplaceAll(readFile(t, ".ci/suites.txt"), "\\\n", "")) {
		if strings.TrimSpace(line) == "" || line[0] == '#' || line[0] == '*' {
			continue
		}
		columns := strings.Split(line, "|")
		if len(columns) != 5 {
			t.Fatalf("got %d columns, want 5: %s", len(columns), line)
		}
		tier, number, _ := strings.Cut(strings.TrimSpace(columns[1]), " ")
		part, _ := strconv.Atoi(number)
		budget, _ := strconv.Atoi(strings.TrimSpace(columns[2]))
		if !slices.Contains(tiers, tier) || part < 1 || budget < 1 {
			t.Fatalf("the row lacks a tier, a part or a budget: %s", line)
		}
		rows = append(rows, suiteRow{strings.Fields(columns[0]), tier, part, budget, strings.Fields(columns[4])})
	}
	return rows
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// checkedTargets returns the make targets of the gate and of the suites.
func checkedTargets(t *testing.T) (targets []string) {
	for _, m := range regexp.MustCompile(`(?m)^target (\S+)|^\tbeside (.*)`).FindAllStringSubmatch(readFile(t, ".ci/run"), -1) {
		targets = append(targets, strings.Fields(m[1]+m[2])...)
	}
	for _, row := range suiteRows(t) {
		targets = append(targets, row.arguments[0])
	}
	return targets
}

func TestTiersHaveEveryTestTarget(t *testing.T) {
	targets := checkedTargets(t)
	for _, m := range regexp.MustCompile(`(?m)^(test-[\w-]+):`).FindAllStringSubmatch(readFile(t, "Makefile"), -1) {
		if m[1] != "test-changed" && !slices.Contains(targets, m[1]) {
			t.Errorf("make %s is in no tier of checks: add it to .ci/suites.txt", m[1])
		}
	}
}

// testCommand is what a command of the Makefile selects.
type testCommand struct {
	tags, packages []string
	names          *regexp.Regexp
}

var (
	goTestCommand  = regexp.MustCompile(`\btest -vet=off .*-tags (\S+)`)
	namedCommand   = regexp.MustCompile(`\.ci/go-test '?([^' ]+)'? (\S+)`)
	runFlag        = regexp.MustCompile(` -run '?([^' ]+)`)
	packageOperand = regexp.MustCompile(`\./[\w/.]+`)
)

// testCommands returns the commands that make would run for the targets.
func testCommands(t *testing.T, targets ...string) (commands []testCommand) {
	out := mustRun(t, ".", "make", append([]string{"--dry-run", "VERSION=0"}, targets...)...)
	for line := range strings.Lines(strings.ReplaceAll(out, "\\\n", "")) {
		var tags, names string
		if m := namedCommand.FindStringSubmatch(line); m != nil {
			names, tags = "^("+m[1]+")$", m[2]
		} else if m := goTestCommand.FindStringSubmatch(line); m != nil {
			tags = m[1]
			if m := runFlag.FindStringSubmatch(line); m != nil {
				names = m[1]
			}
		} else {
			continue
		}
		packages := packageOperand.FindAllString(line, -1)
		commands = append(commands, testCommand{strings.Split(tags, ","), packages, regexp.MustCompile(names)})
	}
	return commands
}

func (c testCommand) runs(f sourceFile, name string) bool {
	return slices.Contains(c.packages, "./"+f.dir()) && c.names.MatchString(name) &&
		buildConstraint(f).Eval(func(tag string) bool { return tag == "linux" || slices.Contains(c.tags, tag) })
}

//nyala:slow
func TestTiersHaveEveryTaggedTest(t *testing.T) {
	notChecks := []string{
		"TestCapture", // records test data
		"TestTPCH",    // a benchmark: make tpch
	}
	commands := testCommands(t, checkedTargets(t)...)
	files, _ := sourceFiles(t)
	for _, f := range files {
		for _, decl := range f.Decls {
			name := nameOfTest(f, decl)
			if name == "" || buildConstraint(f) == nil || slices.Contains(notChecks, name) {
				continue
			}
			if !slices.ContainsFunc(commands, func(c testCommand) bool { return c.runs(f, name) }) {
				t.Errorf("%s: no tier of checks runs %s: see .ci/suites.txt and the Makefile", f.name, name)
			}
		}
	}
}

func TestSuitesTriggerOnTheirOwnDirectories(t *testing.T) {
	for _, row := range suiteRows(t) {
		if len(row.paths) == 0 {
			continue
		}
		for _, c := range testCommands(t, row.arguments...) {
			for _, pkg := range c.packages {
				if dir := pkg[len("./"):]; topFolder(dir) == "test" && !slices.Contains(row.paths, dir) {
					t.Errorf("make %s runs the tests of %s: add it to the suite's paths", row.arguments[0], dir)
				}
			}
		}
	}
}

func TestPartsFitTheirBudget(t *testing.T) {
	const budgetMax = 1500 // seconds; the rest of 30 minutes is for compiling
	for _, tier := range tiers {
		parts := map[int]int{}
		for _, row := range suiteRows(t) {
			if row.tier == tier {
				parts[row.part] += row.budget
			}
		}
		for part := 1; part <= len(parts); part++ {
			if parts[part] == 0 || parts[part] > budgetMax {
				t.Errorf("%s part %d has a budget of %d s, want 1 to %d", tier, part, parts[part], budgetMax)
			}
		}
	}
}

//nyala:slow
func TestReleaseCheckIsShortAndHasFixedSeeds(t *testing.T) {
	var total time.Duration
	for _, row := range suiteRows(t) {
		if row.tier != "release" {
			continue
		}
		total += time.Duration(row.budget) * time.Second
		suite := strings.Join(row.arguments, " ")
		commands := mustRun(t, ".", "make", append([]string{"--dry-run", "VERSION=0"}, row.arguments...)...)
		if strings.Contains(suite, "FRESH") || strings.Contains(commands, "seed 0") { // with 0, a suite chooses its seed
			t.Errorf("make %s has a fresh seed: move it to the nightly run", suite)
		}
	}
	if total > 3*time.Hour {
		t.Errorf("the budgets of the release check add up to %s, want at most three hours", total)
	}
}

//nyala:slow
func TestSuitePathsExist(t *testing.T) {
	if _, err := os.Stat(".git"); err != nil {
		t.Skip("the paths are git's pathspecs, and this is not a clone")
	}
	requireProgram(t, "git")
	for _, tier := range tiers {
		mustRun(t, ".", ".ci/suites", tier, "--dry-run")
	}
}
