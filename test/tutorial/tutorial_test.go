package tutorial

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/command"
	"nyala/internal/launch"
	"nyala/tools/child"
)

var duckdb = flag.String("tutorial.duckdb", "", "the `path` of DuckDB, to check the result of the SQL query as well")

// programs are what the tutorial expects on the PATH. The test binary acts as each of them.
var programs = map[string]func(args []string) error{
	"nyala": func(args []string) error {
		os.Exit(command.Main(args, os.Stdin, os.Stdout, os.Stderr, os.LookupEnv, command.Tools{}))
		return nil
	},
	"kafka-topics.sh":           createTopic,
	"kafka-console-producer.sh": produceLines,
	"duckdb": func(args []string) error {
		_, err := fmt.Println(strings.Join(args, "\n"))
		return err
	},
}

func TestMain(m *testing.M) {
	program := programs[filepath.Base(os.Args[0])]
	if program == nil {
		os.Exit(m.Run())
	}
	if err := program(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// Each sh block of the page must succeed, and must print the lines of the text block that follows it.
// Only the ports differ from the page. Without -tutorial.duckdb, the SQL step only checks that the
// query reaches DuckDB.
func TestTutorialCommandsPrintWhatThePageShows(t *testing.T) {
	page, err := os.ReadFile("../../docs/start/tutorial.md")
	check(t, err)
	changes, err := os.ReadFile("../../docs/operate/apply.md") // it continues with the tutorial's node
	check(t, err)
	page = append(page, changes...)
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	check(t, err)
	defer broker.Close()
	ports, err := launch.FreePorts(2)
	check(t, err)
	peer, http := fmt.Sprint("127.0.0.1:", ports[0]), fmt.Sprint("127.0.0.1:", ports[1])
	local := strings.NewReplacer("127.0.0.1:9092", broker.ListenAddrs()[0], "127.0.0.1:7401", peer, "127.0.0.1:7481", http)
	steps := parseSteps(local.Replace(string(page)))
	if len(steps) < 10 {
		t.Fatalf("found %d command blocks, want at least 10", len(steps))
	}

	t.Setenv("PATH", installPrograms(t)+string(os.PathListSeparator)+os.Getenv("PATH"))
	t.Setenv("NYALA_SERVER", http)
	t.Chdir(t.TempDir())
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	for _, s := range steps {
		switch {
		case strings.HasPrefix(s.script, "nyala run "):
			node, err := child.StartLogged("node.log", "sh", "-c", "exec "+s.script)
			check(t, err)
			t.Setenv("PID", strconv.Itoa(node.PID()))
			defer func() {
				if err := node.Stop(time.Minute); err != nil || t.Failed() {
					t.Errorf("the node stopped with %v; its log:\n%s", err, child.Tail("node.log", 20))
				}
			}()
			continue
		case strings.HasPrefix(s.script, "nyala sql ") && *duckdb == "":
			s.want = "-c\n" + strings.Split(s.script, `"`)[1]
		}
		check(t, s.run(ctx))
	}
}

// step is a block of commands, and the output that the page shows for it, if any.
type step struct{ script, want string }

var fenced = regexp.MustCompile("(?ms)^```(sh|text)\n(.*?)^```$")

func parseSteps(page string) (steps []step) {
	for _, m := range fenced.FindAllStringSubmatch(page, -1) {
		if m[1] == "sh" {
			steps = append(steps, step{script: m[2]})
		} else {
			steps[len(steps)-1].want = m[2]
		}
	}
	return steps
}

// run retries a step whose output differs: the test types faster than records reach the table.
// Such steps only read.
func (s step) run(ctx context.Context) (last error) {
	_ = backoff.Retry(func() error { // it would return the context's error, not the step's
		cmd := exec.CommandContext(ctx, "sh", "-ec", s.script)
		cmd.WaitDelay = time.Second
		out, err := cmd.CombinedOutput()
		switch {
		case err != nil && last != nil && ctx.Err() != nil: // keep the difference that was seen
		case err != nil:
			last = fmt.Errorf("%s%w\n%s", s.script, err, out)
			return backoff.Permanent(last)
		case !hasLines(string(out), s.want):
			last = fmt.Errorf("%sprinted\n%s\nwant the lines\n%s", s.script, out, s.want)
		default:
			last = nil
		}
		return last
	}, backoff.WithContext(backoff.NewConstantBackOff(200*time.Millisecond), ctx))
	return last
}

// hasLines reports whether out has the lines of want, in order. It ignores spacing and comments.
func hasLines(out, want string) bool {
	rest := normalize(out)
	for _, line := range normalize(want) {
		i := slices.Index(rest, line)
		if i < 0 {
			return false
		}
		rest = rest[i+1:]
	}
	return true
}

func normalize(text string) (lines []string) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, " # ")
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return lines
}

// installPrograms returns a directory that has a link for each of the programs.
func installPrograms(t *testing.T) string {
	self, err := os.Executable()
	check(t, err)
	dir := t.TempDir()
	for name := range programs {
		target := self
		if name == "duckdb" && *duckdb != "" {
			target = *duckdb
		}
		check(t, os.Symlink(target, filepath.Join(dir, name)))
	}
	return dir
}

func option(args []string, name string) string { return args[slices.Index(args, name)+1] }

func createTopic(args []string) error {
	partitions, err := strconv.ParseInt(option(args, "--partitions"), 10, 32)
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(option(args, "--bootstrap-server")))
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = kadm.NewClient(client).CreateTopic(context.Background(), int32(partitions), 1, nil, option(args, "--topic"))
	return err
}

func produceLines(args []string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(option(args, "--bootstrap-server")), kgo.DefaultProduceTopic(option(args, "--topic")))
	if err != nil {
		return err
	}
	defer client.Close()
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		if err := client.ProduceSync(context.Background(), kgo.StringRecord(lines.Text())).FirstErr(); err != nil {
			return err
		}
	}
	return lines.Err()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
