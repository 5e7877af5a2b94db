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
	"syscall"
	"testing"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/internal/launch"
	"nyala/store/vfs"
	"nyala/tools/child"
	"nyala/tools/exported"
)

const (
	tutorial    = "start/tutorial"
	pageTimeout = 3 * time.Minute
	erased      = "ann@example.com" // the person of operate/delete
)

var (
	// sequels are the pages that continue the tutorial.
	sequels = []string{
		"start/three-nodes", "operate/apply", "operate/change-table", "operate/seek", "operate/backup", "operate/delete", "operate/verify",
	}
	// addresses are those that the pages give to nodes. The first is the default of --server.
	addresses = []string{"127.0.0.1:7481", "127.0.0.1:7482", "127.0.0.1:7483", "127.0.0.1:7401", "127.0.0.1:7402", "127.0.0.1:7403"}

	startsNode = regexp.MustCompile(`^nyala run .*--node (\w+)\n`)
	stopsNode  = regexp.MustCompile(`^# Stop (\w+) .*Ctrl-C`)
	// onlyReads matches a single command that may be repeated until records have reached the table.
	onlyReads = regexp.MustCompile(`^nyala (scan|verify|trace|(dead-letters|connector|node) list|delete .*--dry-run)\b.*\n$`)
	// leavesNoState matches the tutorial's steps that a sequel does not depend on.
	leavesNoState = regexp.MustCompile(`^nyala (config infer|sql|scan .*created_at).*\n$`)
)

// Each page gets its own broker and directory, and starts where the tutorial ends. Without
// -tutorial.duckdb, the SQL step only checks that the query reaches DuckDB.
func TestPagesPrintWhatTheyShow(t *testing.T) {
	t.Setenv("PATH", installPrograms(t)+string(os.PathListSeparator)+os.Getenv("PATH"))
	ports, err := launch.FreePorts((1 + len(sequels)) * len(addresses))
	check(t, err)
	var pages sync.WaitGroup // t.Parallel would run only one per core, and they mostly wait
	for i, page := range append([]string{tutorial}, sequels...) {
		pages.Go(func() {
			t.Run(page, func(t *testing.T) {
				r := newReader(t, ports[i*len(addresses):])
				if page != tutorial {
					r.follow(slices.DeleteFunc(r.read(tutorial), func(s step) bool { return leavesNoState.MatchString(s.script) }))
				}
				r.follow(r.read(page))
			})
		})
	}
	pages.Wait()
}

// reader follows pages in one directory.
type reader struct {
	*testing.T
	ctx   context.Context
	dir   string
	local *strings.Replacer         // from the addresses of the pages to free ones
	nodes map[string]*child.Process // the running ones, by id
}

func newReader(t *testing.T, ports []int) *reader {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	check(t, err)
	t.Cleanup(broker.Close)
	pairs := []string{"127.0.0.1:9092", broker.ListenAddrs()[0]}
	for i, address := range addresses {
		pairs = append(pairs, address, fmt.Sprint("127.0.0.1:", ports[i]))
	}
	ctx, cancel := context.WithTimeout(t.Context(), pageTimeout)
	t.Cleanup(cancel)
	r := &reader{T: t, ctx: ctx, dir: t.TempDir(), local: strings.NewReplacer(pairs...), nodes: map[string]*child.Process{}}
	t.Cleanup(func() { r.stop("all") })
	return r
}

func (r *reader) read(page string) []step {
	text, err := os.ReadFile("../../docs/" + page + ".md")
	check(r.T, err)
	steps, err := parseSteps(r.local.Replace(string(text)))
	check(r.T, err)
	if len(steps) < 2 {
		r.Fatalf("%s has %d steps, want at least 2", page, len(steps))
	}
	return steps
}

func (r *reader) follow(steps []step) {
	for _, s := range steps {
		if s.diff != "" {
			r.edit(s.diff)
			continue
		}
		if strings.HasPrefix(s.script, "nyala sql ") && *duckdb == "" {
			s.want = "-c\n" + strings.Split(s.script, `"`)[1]
		}
		purges := strings.Contains(s.script, "--purge --yes")
		if purges && r.filesWith(erased) == nil {
			r.Fatalf("the search does not find %s before the purge", erased)
		}
		if out := r.runBlock(s); !hasLines(out, s.want) {
			r.Fatalf("%sprinted\n%s\nwant the lines\n%s", s.script, out, s.want)
		}
		if purges && r.filesWith(erased) != nil {
			r.Fatalf("after the purge, %s is in %q", erased, r.filesWith(erased))
		}
	}
}

func (r *reader) edit(diff string) {
	header, hunks, _ := strings.Cut(diff, "\n")
	name := filepath.Join(r.dir, strings.TrimPrefix(header, "--- "))
	before, err := os.ReadFile(name)
	check(r.T, err)
	after, err := patch(string(before), hunks)
	check(r.T, err)
	check(r.T, os.WriteFile(name, []byte(after), 0o600))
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
		start, stop := startsNode.FindStringSubmatch(line), stopsNode.FindStringSubmatch(line)
		if start == nil && stop == nil {
			pending += line
			continue
		}
		out += r.run(pending)
		pending = ""
		if start != nil {
			r.start(start[1], line)
		} else {
			r.stop(stop[1])
		}
	}
	out += r.run(pending)
	if strings.Contains(s.script, "kill -HUP") {
		r.await(func() bool { return strings.Contains(child.Tail(r.log("n1"), 100), "configuration reloaded") })
	}
	return out
}

// await polls until done returns true, for at most a third of the page's time.
func (r *reader) await(done func() bool) {
	pauses := backoff.NewExponentialBackOff(backoff.WithInitialInterval(500*time.Millisecond), backoff.WithMaxInterval(2*time.Second),
		backoff.WithMaxElapsedTime(pageTimeout/3))
	ticks := backoff.NewTicker(pauses)
	defer ticks.Stop()
	for range ticks.C {
		if done() {
			return
		}
	}
	r.Error("timed out")
}

func (r *reader) shell(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir, cmd.WaitDelay = r.dir, time.Second
	cmd.Env = append(os.Environ(), "NYALA_SERVER="+r.local.Replace(addresses[0]))
	if n1 := r.nodes["n1"]; n1 != nil {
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

func (r *reader) log(id string) string { return filepath.Join(r.dir, id+".log") }

func (r *reader) start(id, command string) {
	if r.nodes[id] != nil {
		r.Fatalf("%s is already running", id)
	}
	node, err := child.StartWithLog(r.shell(context.Background(), "exec "+command), r.log(id))
	check(r.T, err)
	r.nodes[id] = node
}

// stop presses Ctrl-C in the terminal of a node, or of "all".
func (r *reader) stop(which string) {
	if which != "all" && r.nodes[which] == nil {
		r.Fatalf("%s is not running", which)
	}
	for id, node := range r.nodes {
		if which != "all" && which != id {
			continue
		}
		node.Signal(syscall.SIGINT)
		hung := time.AfterFunc(time.Minute, node.Kill)
		if err := node.Wait(); err != nil || r.Failed() {
			r.Errorf("%s stopped with %v; its log:\n%s", id, err, child.Tail(r.log(id), 20))
		}
		hung.Stop()
		delete(r.nodes, id)
	}
}

// filesWith searches the directory, including the nodes' logs.
func (r *reader) filesWith(text string) []string {
	found, err := exported.Holding(vfs.OS(), r.dir, text)
	check(r.T, err)
	return found
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
