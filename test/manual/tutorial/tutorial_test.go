package tutorial

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nyala/store/vfs"
	"nyala/test/internal/rig"
	"nyala/tools/child"
	"nyala/tools/exported"
)

const (
	tutorial    = "start/tutorial"
	pageTimeout = 3 * time.Minute
	erased      = "ann@example.com" // the person of operate/purge

	brokerAddress  = "127.0.0.1:9092"
	serviceAddress = "127.0.0.1:8000"
	gatewayAddress = "127.0.0.1:5432"
)

var (
	// sequels are the pages that continue the tutorial.
	sequels = []string{
		"start/three-nodes", "operate/apply", "operate/change-table", "operate/rebuild", "operate/seek", "operate/backup",
		"operate/delete", "operate/purge", "operate/verify",
	}
	// addresses are those that the pages use. The first is the default of --server.
	addresses = []string{
		"127.0.0.1:7481", "127.0.0.1:7482", "127.0.0.1:7483", "127.0.0.1:7401", "127.0.0.1:7402", "127.0.0.1:7403",
		brokerAddress, serviceAddress, gatewayAddress,
	}

	// onlyReads matches a single command that may be repeated until records have reached the table.
	onlyReads = regexp.MustCompile(`^nyala (scan|sql --format|verify|trace|(dead-letters|connector|node) list|delete .*--dry-run)\b.*\n$`)
	// leavesNoState matches the tutorial's steps that a sequel does not depend on.
	leavesNoState = regexp.MustCompile(`^nyala (run --brokers|sql|scan .*created_at).*\n$`)
)

// Each page gets its own broker and directory, and starts where the tutorial ends. Without
// DuckDB, the SQL step only checks that the query would reach it.
func TestPagesPrintWhatTheyShow(t *testing.T) {
	installPrograms(t)
	ports := rig.FreePorts(t, (1+len(sequels))*len(addresses))
	var pages sync.WaitGroup // t.Parallel would run only one per core, and they mostly wait
	for i, page := range append([]string{tutorial}, sequels...) {
		pages.Go(func() {
			t.Run(page, func(t *testing.T) {
				r := newReader(t, ports[i*len(addresses):], pageTimeout)
				if page != tutorial {
					r.follow(lastingSteps(r.read(tutorial)))
				}
				r.follow(r.read(page))
			})
		})
	}
	pages.Wait()
}

// lastingSteps shortens the tutorial for a sequel. It omits the first node, so there is none to stop.
func lastingSteps(all []step) (steps []step) {
	for _, s := range all {
		if !leavesNoState.MatchString(s.script) {
			s.script = strings.TrimPrefix(s.script, "# Stop n1 with Ctrl-C.\n")
			steps = append(steps, s)
		}
	}
	return steps
}

// reader follows pages in one directory.
type reader struct {
	*testing.T
	ctx       context.Context
	dir       string
	local     *strings.Replacer         // from the addresses of the pages to free ones
	terminals map[string]*child.Process // the programs in the background: those of listeners, and nodes by id
}

func newReader(t *testing.T, ports []int, timeout time.Duration) *reader {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	r := &reader{T: t, ctx: ctx, dir: t.TempDir(), local: onPorts(ports), terminals: map[string]*child.Process{}}
	t.Cleanup(r.stopAll)
	return r
}

// onPorts moves each of the addresses to its port, also where a command has it as a default.
func onPorts(ports []int) *strings.Replacer {
	broker, service := ports[slices.Index(addresses, brokerAddress)], ports[slices.Index(addresses, serviceAddress)]
	pairs := []string{
		"nyala demo broker", fmt.Sprint("nyala demo broker --port ", broker),
		"nyala demo produce", fmt.Sprint("nyala demo produce --brokers 127.0.0.1:", broker),
		"--topic orders\n", fmt.Sprintf("--topic orders --port %d\n", ports[0]),
		`"127.0.0.1", 8000`, fmt.Sprint(`"127.0.0.1", `, service),
	}
	for i, address := range addresses {
		pairs = append(pairs, address, fmt.Sprint("127.0.0.1:", ports[i]))
	}
	return strings.NewReplacer(pairs...)
}

func (r *reader) read(page string) []step {
	text, err := os.ReadFile(filepath.Join(*docs, page+".md"))
	rig.Check(r.T, err)
	steps, err := parseSteps(r.local.Replace(string(text)))
	rig.Check(r.T, err)
	if len(steps) < 2 {
		r.Fatalf("%s has %d steps, want at least 2", page, len(steps))
	}
	return steps
}

func (r *reader) follow(steps []step) {
	for _, s := range steps {
		if s.file != "" {
			rig.Check(r.T, os.WriteFile(filepath.Join(r.dir, s.file), []byte(s.content), 0o600))
			continue
		}
		if s.diff != "" {
			r.edit(s.diff)
			continue
		}
		if strings.HasPrefix(s.script, "nyala sql ") && !hasDuckDB() {
			s.want = "-c\n" + strings.Split(s.script, `"`)[1]
		}
		purges := strings.Contains(s.script, "--purge --yes")
		if purges && len(r.filesWith(erased)) == 0 {
			r.Fatalf("the search does not find %s before the purge", erased)
		}
		if out := r.runBlock(s); !hasLines(out, s.want) {
			r.Fatalf("%sprinted\n%s\nwant the lines\n%s", s.script, out, s.want)
		}
		if purges && len(r.filesWith(erased)) > 0 {
			r.Fatalf("after the purge, %s is in %q", erased, r.filesWith(erased))
		}
	}
}

func (r *reader) edit(diff string) {
	header, hunks, _ := strings.Cut(diff, "\n")
	name := filepath.Join(r.dir, strings.TrimPrefix(header, "--- "))
	before, err := os.ReadFile(name)
	rig.Check(r.T, err)
	after, err := patch(string(before), hunks)
	rig.Check(r.T, err)
	rig.Check(r.T, os.WriteFile(name, []byte(after), 0o600))
}

// runBlock returns the output of a block. The test types faster than a person, so it waits for
// what a person would take for granted: that records have arrived, and that a reload has ended.
func (r *reader) runBlock(s step) (out string) {
	if onlyReads.MatchString(s.script) {
		r.await(func() bool {
			printed, err := r.shell(r.ctx, s.script).CombinedOutput() // it fails until a node listens, or evolve has added a column
			out = string(printed)
			r.Logf("%s%s", s.script, out)
			return err == nil && hasLines(out, s.want)
		})
		return out
	}
	pending := ""
	for line := range strings.Lines(s.script) {
		action := r.terminalAction(line)
		if action == nil {
			pending += line
			continue
		}
		out += r.run(pending)
		pending = ""
		action()
	}
	out += r.run(pending)
	if strings.HasPrefix(s.script, withoutFile) {
		r.await(func() bool {
			out = child.Tail(r.log("n1"), 100)
			return hasLines(out, s.want)
		})
	}
	if strings.Contains(s.script, "kill -HUP") {
		r.await(func() bool { return strings.Contains(child.Tail(r.log("n1"), 100), "configuration reloaded") })
	}
	return out
}

// await polls until done returns true, for at most a third of the page's time.
func (r *reader) await(done func() bool) {
	w := rig.Wait{Timeout: pageTimeout / 3, Every: 750 * time.Millisecond} // each check starts a process
	if err := w.Until(r.ctx, func(context.Context) error { return rig.Expect(done(), "timed out") }); err != nil {
		r.Error(err)
	}
}

func (r *reader) shell(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir, cmd.WaitDelay = r.dir, time.Second
	cmd.Env = append(os.Environ(), "NYALA_SERVER="+r.local.Replace(addresses[0]))
	if n1 := r.terminals["n1"]; n1 != nil {
		cmd.Env = append(cmd.Env, fmt.Sprint("PID=", n1.PID()))
	}
	return cmd
}

func (r *reader) run(script string) string {
	if script == "" {
		return ""
	}
	out, err := r.shell(r.ctx, script).CombinedOutput()
	if err != nil {
		r.Fatalf("%s%v\n%s", script, err, out)
	}
	r.Logf("%s%s", script, out)
	return string(out)
}

// filesWith searches the directory, including the nodes' logs. It omits the broker's files, which
// a purge does not change.
func (r *reader) filesWith(text string) []string {
	found, err := exported.Holding(vfs.OS(), r.dir, text)
	rig.Check(r.T, err)
	return slices.DeleteFunc(found, func(name string) bool { return strings.Contains(name, "kafka-data/") })
}
