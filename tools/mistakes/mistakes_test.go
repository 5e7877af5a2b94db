//go:build mistakes

package mistakes

import (
	"cmp"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
)

var (
	all    = flag.Bool("all", false, "run all mutations, not only those that are detected quickly")
	duckDB = flag.Bool("duckdb", false, "of the named tests, run those that need DuckDB instead of the others")
	first  = flag.Int("seed", 1, "the first simulation seed for each mutation")
	seeds  = flag.Int("seeds", 0, "how many seeds it plays at most; 0 means those of the table")
)

const root = "../.."

// TestSimulationFindsMistakes runs the cluster simulation with one mutation at a time. A simulation
// that cannot detect them proves nothing.
func TestSimulationFindsMistakes(t *testing.T) {
	binary := build(t, "connector/internal/simulation")
	for _, m := range thisShard.simulated() {
		if !m.quick && !*all {
			continue
		}
		t.Run(m.name(), func(t *testing.T) {
			t.Parallel()
			// A seed fixes the faults but not the scheduling, so any oracle may be the first to fail.
			// Such a seed is not a finding, and the next one is tried.
			played := m.among
			for seed := range cmp.Or(*seeds, m.seeds) {
				played = append(played, *first+seed)
			}
			for _, seed := range played {
				got, err := run(m, binary, "-test.run=^TestSimulation$", "-sim.inside", fmt.Sprint("-sim.seed=", seed))
				if err == nil {
					t.Logf("found: %.400s", got)
					return
				}
				t.Logf("seed %d: %.600v", seed, err)
			}
			t.Error("no seed found the mutation")
		})
	}
}

// TestModelFindsMistakes does the same for the tablet engine's model test.
func TestModelFindsMistakes(t *testing.T) {
	onlyInFirstShard(t)
	binary := build(t, "store")
	for _, m := range modelled {
		t.Run(m.name(), func(t *testing.T) {
			t.Parallel()
			find(t, m, binary, "-test.run=^TestModel$")
		})
	}
}

// TestReadsFindMistakes does the same for the tests of how reads settle their timestamp.
func TestReadsFindMistakes(t *testing.T) {
	onlyInFirstShard(t)
	binary := build(t, "connector/read")
	for _, m := range settled {
		t.Run(m.name(), func(t *testing.T) {
			t.Parallel()
			find(t, m, binary, "-test.run=^(TestReadsShare|TestNow|TestLaterRanges)")
		})
	}
}

// repetitions has the mutations that their test meets only in a race, with the most runs that it may need.
var repetitions = map[string]int{"disks: a full node leaves without draining": 20}

// TestNamedTestsFindMistakes disables one guard at a time, and runs the test that should detect it.
func TestNamedTestsFindMistakes(t *testing.T) {
	onlyInFirstShard(t)
	packages, err := testPackages(root)
	if err != nil {
		t.Fatal(err)
	}
	binaries := map[string]func() string{}
	for _, g := range guards {
		if *duckDB != (g.pkg == duckDBTests) {
			continue
		}
		g.pkg = packages[g.mutation]
		if binaries[g.pkg] == nil {
			binaries[g.pkg] = sync.OnceValue(func() string { return build(t, g.pkg) })
		}
		t.Run(g.mutation, func(run *testing.T) {
			binary := binaries[g.pkg]()
			run.Parallel()
			find(run, mutation{rules: []string{g.mutation}, finding: g.finding}, binary,
				"-test.run=^"+g.test+"$", fmt.Sprint("-test.count=", cmp.Or(repetitions[g.mutation], 1)))
		})
	}
}

// build builds a package's test binary with all mutations compiled in. The go command invalidates a
// cached test result only if a directory that the test listed has changed, so build lists the
// binary's source directories.
func build(t *testing.T, room string) string {
	t.Helper()
	for _, dir := range []string{"connector", "ingest", "internal", "offsets", "raftlog", "store"} {
		if err := filepath.WalkDir(filepath.Join(root, dir), func(string, fs.DirEntry, error) error { return nil }); err != nil {
			t.Fatal(err)
		}
	}
	from, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	overlay, err := Overlay(from, dir)
	if err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(dir, strings.ReplaceAll(room, "/", "_")+".test")
	tags := "invariants"
	if room == duckDBTests {
		tags += ",foreign"
	}
	cmd := exec.Command("go", "test", "-c", "-tags", tags, "-overlay", overlay, "-o", binary, "./"+room)
	cmd.Dir = from
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("the mutated code does not compile; update the mutations in tools/mistakes: %v\n%s", err, out)
	}
	return binary
}

// find runs a test with the mutation enabled, and expects the failure that the mutation must cause.
func find(t *testing.T, m mutation, binary string, args ...string) {
	got, err := run(m, binary, args...)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("found: %.400s", got)
}

// run returns the failure that the mutation must cause, or an error if the test has another outcome.
func run(m mutation, binary string, args ...string) (string, error) {
	on, err := Switch(m.rules...)
	if err != nil {
		return "", err
	}
	cmd := exec.Command(binary, append(args, "-test.v", "-test.failfast", "-test.timeout=15m")...)
	cmd.Dir = filepath.Join(root, strings.ReplaceAll(strings.TrimSuffix(filepath.Base(binary), ".test"), "_", "/"))
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=300", on, "TMPDIR="+filepath.Dir(binary)) // the traces are deleted with it
	out, err := cmd.CombinedOutput()
	if err == nil {
		return "", fmt.Errorf("not found; the test passed:\n%s", out[max(0, len(out)-2000):])
	}
	got := finding(string(out))
	if !regexp.MustCompile(m.finding).MatchString(got) {
		return "", fmt.Errorf("the test failed for a reason other than the mutation: got %q, want a match of %q\n%s",
			got, m.finding, out[:min(len(out), 20_000)])
	}
	return got, nil
}

var (
	complaint = regexp.MustCompile(`(?m)^(?:panic: .*|\s+\w+\.go:\d+: (?:[^s]|s[^e]|se[^e]|see[^d]|seed \d+: ).*|SIG.*)$`)
	played    = regexp.MustCompile(`seed=\d+`)

	// With -test.v, a message's first line is indented by four spaces, and its others by eight.
	furtherLines = regexp.MustCompile(`^(?:\n {8}.*)*`)
)

// finding returns the first failure message with all its lines, after the last seed that was run.
func finding(out string) string {
	message := ""
	if at := complaint.FindStringIndex(out); at != nil {
		message = strings.TrimSpace(out[at[0]:at[1]] + furtherLines.FindString(out[at[1]:]))
	}

	if runs := played.FindAllString(out, -1); len(runs) > 0 {
		message = runs[len(runs)-1] + ": " + message
	}
	return message
}
