//go:build external

package postgres

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

// demoRun is a process of nyala demo.
type demoRun struct {
	*rig.Server
	t    *testing.T
	home string // also the working directory, which identifies its descendants
}

func startDemoRun(t *testing.T, hasExtensions bool, flags ...string) *demoRun {
	d := &demoRun{t: t, home: t.TempDir()}
	duckdb, err := foreign.DuckDB()
	rig.Check(t, err)
	for _, variable := range duckdb {
		if home, ok := strings.CutPrefix(variable, "HOME="); ok && hasExtensions {
			rig.Check(t, os.Symlink(home+"/.duckdb", d.home+"/.duckdb"))
		}
	}
	cli := rig.CLI{Binary: rig.Binary(t), Dir: d.home, Env: slices.Concat(os.Environ(), duckdb, []string{"HOME=" + d.home})}
	args := append([]string{"demo", "--rate", "200", "--dir", d.home + "/data"}, flags...)
	d.Server = rig.StartServer(t, "the demo", cli.Command(context.Background(), args...))
	return d
}

func (d *demoRun) printed() string { return string(rig.Must(os.ReadFile(d.Log))) }

// awaitText returns the first match of a regular expression in the output.
func (d *demoRun) awaitText(pattern string) (match string) {
	d.t.Helper()
	d.Await(d.t, 2*time.Minute, func() error {
		match = regexp.MustCompile(pattern).FindString(d.printed())
		return rig.Expect(match != "", "the demo has not printed %s", pattern)
	})
	return match
}

// runSuggestedQuery runs the psql command as the demo prints it.
func (d *demoRun) runSuggestedQuery() {
	d.t.Helper()
	command := d.awaitText(`psql postgresql://demo@127\.0\.0\.1:.*\n`)
	if out := output(d.t, exec.Command("sh", "-c", command)); !strings.Contains(out, "country") || strings.Contains(out, "(0 rows)") {
		d.t.Errorf("%s printed no rows:\n%s", command, out)
	}
}

// processes returns the command lines of the demo and its descendants, even if they are orphans.
func (d *demoRun) processes() (commands []string) {
	for _, dir := range rig.Must(filepath.Glob("/proc/[0-9]*")) {
		if cwd, _ := os.Readlink(dir + "/cwd"); cwd == d.home {
			command, _ := os.ReadFile(dir + "/cmdline") // it may have exited
			commands = append(commands, strings.ReplaceAll(string(command), "\x00", " "))
		}
	}
	return commands
}

func (d *demoRun) awaitNoProcess() {
	d.t.Helper()
	rig.Wait{Timeout: 30 * time.Second}.Await(d.t, "all processes exit", func() error {
		left := d.processes()
		return rig.Expect(len(left) == 0, "still running: %q", left)
	})
}

func TestDemoServesSQLThroughChaosAtAFreePort(t *testing.T) {
	if taken, err := net.Listen("tcp", "127.0.0.1:5432"); err == nil { // otherwise another program has it
		defer taken.Close()
	}
	d := startDemoRun(t, true, "--chaos")
	d.runSuggestedQuery()
	for kills := 1; kills <= 3; kills++ {
		d.awaitText(fmt.Sprintf(`(?s)(was killed.*){%d}`, kills))
		d.runSuggestedQuery()
	}
	d.Signal(syscall.SIGINT)
	rig.Check(t, d.Wait())
	d.awaitNoProcess()
	if log := string(rig.Must(os.ReadFile(d.home + "/data/logs/sql.log"))); !strings.Contains(log, "gateway stopping") {
		t.Errorf("the gateway did not get SIGTERM:\n%s", log)
	}
}

func TestDemoLeavesNoEngineWhenKilled(t *testing.T) {
	d := startDemoRun(t, true)
	d.runSuggestedQuery()
	if running := d.processes(); !strings.Contains(fmt.Sprint(running), "duckdb ") {
		t.Fatalf("want an engine among %q", running)
	}
	d.Kill()
	d.awaitNoProcess()
}

func TestDemoRunsWithoutExtensions(t *testing.T) {
	d := startDemoRun(t, false, "--for", "2s")
	rig.Check(t, d.Wait())
	if text := d.printed(); strings.Count(text, "INSTALL iceberg") != 1 || strings.Contains(text, "postgresql://") {
		t.Errorf("want one command that installs the extensions, and no address of a gateway:\n%s", text)
	}
}
