package repo

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func requireProgram(t *testing.T, program string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("needs %s", program)
	}
}

// run returns a command's output and exit status. It waits until every process that inherited the
// output has ended.
func run(t *testing.T, dir, program string, args ...string) (string, int) {
	t.Helper()
	requireProgram(t, "bash")
	requireProgram(t, "make")
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	// The variables of the make or the git hook that runs these tests must not reach the command.
	cmd.Env = slices.DeleteFunc(os.Environ(), regexp.MustCompile(`^(MAKE\w*|GIT_\w+|ARGS|PACKAGES)=`).MatchString)
	if dir != "." { // a sandbox must not run the user's hooks, or sign its commits
		cmd.Env = append(cmd.Env, "GIT_CONFIG_GLOBAL="+os.DevNull)
	}
	out, err := cmd.CombinedOutput()
	if exit := new(*exec.ExitError); err != nil && !errors.As(err, exit) {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

func mustRun(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	out, status := run(t, dir, program, args...)
	if status != 0 {
		t.Fatalf("%s %q: exit status %d:\n%s", program, args, status, out)
	}
	return out
}

// sandbox is a repository with the real scripts, and suites that take no time.
type sandbox struct {
	*testing.T
	dir string
}

func newSandbox(t *testing.T) sandbox {
	requireProgram(t, "git")
	s := sandbox{t, t.TempDir()}
	for _, name := range []string{".ci/run", ".ci/steps.sh", ".ci/suites"} {
		s.write(name, readFile(t, name))
	}
	s.write(".ci/suites.txt", `# a comment
* | | | | launcher
test-a | release 1 | 60 | | a \
	*.txt
test-b | release 1 | 60 | | b
test-c | release 2 | 60 | | c
soak FROM=FRESH | nightly 1 | 60 | |
test-b | nightly 2 | 60 | |
`)
	s.write("Makefile", "test-a test-c soak:\n\t@echo ran $@ $(FROM)\ntest-b:\n\t@false\n")
	for _, name := range []string{"launcher/x", "a/x", "b/x", "c/x", "c/y", "other/x.txt", "other/y"} {
		s.write(name, name)
	}
	s.git("init", "--initial-branch", "main")
	s.commit()
	return s
}

func (s sandbox) write(name, text string) {
	name = filepath.Join(s.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o755)); err != nil {
		s.Fatal(err)
	}
}

func (s sandbox) git(args ...string) {
	mustRun(s.T, s.dir, "git", append([]string{"-c", "user.name=test", "-c", "user.email=test@example.org"}, args...)...)
}

func (s sandbox) commit() {
	s.git("add", "--all")
	s.git("commit", "--message", "change")
}

// expect runs a shell command, and checks its exit status and that its output matches each pattern.
func (s sandbox) expect(command string, status int, patterns ...string) string {
	s.Helper()
	out, got := run(s.T, s.dir, "bash", "-c", command)
	if got != status {
		s.Errorf("%s: exit status %d, want %d:\n%s", command, got, status, out)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out) {
			s.Errorf("%s: the output does not match %q:\n%s", command, pattern, out)
		}
	}
	return out
}

func (s sandbox) expectPicked(flags string, want ...string) {
	s.Helper()
	out := s.expect(".ci/suites changed --dry-run "+flags, 0)
	if got := regexp.MustCompile(`test-\w|soak`).FindAllString(out, -1); !slices.Equal(got, want) {
		s.Errorf("picked %q, want %q:\n%s", got, want, out)
	}
}

//nyala:slow
func TestChangedSuitesFollowTheDiff(t *testing.T) {
	s := newSandbox(t)
	s.write("other/y", "changed")
	s.expectPicked("")
	s.git("switch", "--create", "topic")
	s.write("other/x.txt", "committed")
	s.commit()
	s.expectPicked("", "test-a")
	s.write("b/new", "untracked")
	s.expectPicked("", "test-a", "test-b")
	s.git("mv", "c/y", "other/z")
	s.expect(".ci/suites changed --dry-run", 0, `since main`, `test-a +other/x.txt\n`, `test-b +b/new\n`, `test-c +c/y\n`)
	s.expectPicked("--base HEAD", "test-b", "test-c")
	s.commit()
	s.expectPicked("--base HEAD")
	s.write("launcher/x", "uncommitted")
	s.expectPicked("--base HEAD", "test-a", "test-b", "test-c")
	s.expect(".ci/suites changed --base nothing", 2, "BASE=nothing is not a commit")
}

func TestDefaultBaseIsTheUpstreamOrTheLastCommit(t *testing.T) {
	s := newSandbox(t)
	s.git("branch", "published")
	for _, name := range []string{"a/x", "b/x"} {
		s.write(name, "changed")
		s.commit()
	}
	s.expectPicked("", "test-b")
	s.git("branch", "--set-upstream-to", "published")
	s.expectPicked("", "test-a", "test-b")
}

//nyala:slow
func TestSuitesContinueAfterAFailure(t *testing.T) {
	s := newSandbox(t)
	s.expect(".ci/suites changed test-b test-c", 1, "ran test-c", `step\n.*FAILED +make test-b\n.* ok +make test-c\n.*FAILED +total`)
	s.expect(".ci/suites changed test-d", 2, "there is no suite test-d; the suites are: soak test-a test-b test-c")
}

func TestSuitesRejectAMissingPath(t *testing.T) {
	s := newSandbox(t)
	s.git("mv", "b", "renamed")
	s.expect(".ci/suites changed --dry-run", 1, `'b'`, "update the table")
}

//nyala:slow
func TestReleaseParts(t *testing.T) {
	s := newSandbox(t)
	if out := s.expect(".ci/suites release 2", 0, "ran test-c"); strings.Contains(out, "test-a") {
		t.Errorf("part 2 ran a suite of part 1:\n%s", out)
	}
	if out := s.expect(".ci/run release", 1, "ran test-a", "failed: make test-b", "ran test-c"); strings.Contains(out, "soak") {
		t.Errorf("the release check ran a nightly suite:\n%s", out)
	}
	s.expect(".ci/suites release 3", 2, "part 1, about 2 minutes: test-a, test-b\npart 2, ")
	s.expect(".ci/suites release --from 17", 2, "only make nightly takes FROM")
}

func TestNightlyRunHasFreshSeeds(t *testing.T) {
	s := newSandbox(t)
	if out := s.expect(".ci/suites nightly --from 17 1", 0, "ran soak 17\n"); strings.Contains(out, "test-a") {
		t.Errorf("the nightly run ran a suite of the release check:\n%s", out)
	}
	s.expect(".ci/run nightly", 1, `fresh seeds start at \d{4,}`, `ran soak \d{4,}`, "failed: make test-b\nthis blocks a release only if")
}

func TestHelpListsFewTargets(t *testing.T) {
	common, all := mustRun(t, ".", "make", "help"), mustRun(t, ".", "make", "help-all")
	listed := strings.Fields(regexp.MustCompile(`(?m)^HELP = (.*)`).FindStringSubmatch(readFile(t, "Makefile"))[1])
	if got := strings.Count(common, "\n"); got != len(listed) || got > 20 {
		t.Errorf("make help lists %d targets, want the %d of HELP, and at most 20:\n%s", got, len(listed), common)
	}
	for _, row := range suiteRows(t) {
		if !strings.Contains(all, "make "+row.arguments[0]+" ") {
			t.Errorf("make help-all lacks %s", row.arguments[0])
		}
	}
}

// The steps below leave a process that holds the output for an hour, so the test hangs unless it is
// ended.
//
//nyala:slow
func TestStepsEndTheirProcesses(t *testing.T) {
	s := newSandbox(t)
	const start = "set -eu; source .ci/steps.sh; "
	s.expect(start+"step first -1 60 sh -c 'sleep 3600 &'; step hangs 0 0 sh -c 'sleep 3600 & sleep 3600'; step never 1 1 true", 1,
		`=== hangs: TIMED OUT`, `ok, over budget +first\n.*TIMED OUT +hangs\n.*FAILED +total\n$`)
	s.expect(start+`step interrupted 60 3600 sh -c "trap '' TERM; kill $$; sleep 3600"`, 143)
}

// Each of the first two targets waits for the other, so they pass only if they run at once.
//
//nyala:slow
func TestTargetsBesideAnotherMustPassToo(t *testing.T) {
	requireProgram(t, "ps")
	s := newSandbox(t)
	s.write("Makefile", `
waits:
	@touch waiting; until [ -e computing ]; do sleep 0.01; done
computes:
	@until [ -e waiting ]; do sleep 0.01; done; touch computing; sleep 0.2; echo computed at $$(ps -o nice= -p $$$$)
hangs:
	@sleep 3600
fails:
	@false
`)
	const start = "set -eu; source .ci/steps.sh; step both 60 60 beside "
	s.expect(start+"waits computes", 0, `computed at (19|20)\n`)
	s.expect(start+"waits fails", 1, "both: FAILED")
	s.expect(start+"fails hangs", 1, "both: FAILED")
}
