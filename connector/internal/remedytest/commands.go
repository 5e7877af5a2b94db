package remedytest

// Commands that run against a cluster in memory.

import (
	"context"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"nyala/connector/command"
	"nyala/connector/internal/clustertest"
)

// Result is what a command has printed, and its exit status.
type Result struct {
	Status         int
	Stdout, Stderr string
}

// String returns all that the user sees.
func (r Result) String() string { return r.Stdout + r.Stderr }

// Try runs nyala with arguments against the first node that runs. The command may fail.
func Try(c *clustertest.Cluster, args ...string) Result { return run(c, "", args) }

// Nyala is Try for a command that must succeed. If the command wants a confirmation, it gets one.
func Nyala(c *clustertest.Cluster, args ...string) Result {
	c.T.Helper()
	return mustRun(c, "", args)
}

// Run runs the first command line in a printed text that starts with some words, including the commands
// after && and |. values are what the text leaves to its reader: they replace placeholders such as FILE,
// and the rest are appended. Each command must succeed. Run returns the result of the last one.
func Run(c *clustertest.Cluster, printed, start string, values ...string) Result {
	c.T.Helper()
	at := strings.Index(printed, start)
	if at < 0 {
		c.T.Fatalf("want the command %q in: %s", start, printed)
	}

	stdin := ""
	for words := filledIn(commandLine(printed[at:]), values); ; {
		end := slices.IndexFunc(words, func(word string) bool { return word == "&&" || word == "|" })
		if end < 0 {
			return mustRun(c, stdin, words[1:])
		}
		result := mustRun(c, stdin, words[1:end])
		stdin = ""
		if words[end] == "|" {
			stdin = result.Stdout
		}
		words = words[end+1:]
	}
}

// File writes a temporary file, and returns its path.
func File(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Edited returns the path of a file with the output of nyala config pull, in which pairs of old and new
// text are replaced.
func Edited(c *clustertest.Cluster, pairs ...string) string {
	c.T.Helper()
	text := Nyala(c, "config", "pull").Stdout
	for pair := range slices.Chunk(pairs, 2) {
		if !strings.Contains(text, pair[0]) {
			c.T.Fatalf("the definition lacks %q:\n%s", pair[0], text)
		}
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	return File(c.T, "definition.yaml", text)
}

func mustRun(c *clustertest.Cluster, stdin string, args []string) Result {
	c.T.Helper()
	result := run(c, stdin, args)

	// Without a terminal a command does not ask, but names the flag that stands for the answer.
	if result.Status == 2 && strings.Contains(result.Stderr, "--yes") {
		args = append(slices.Clip(args), "--yes")
		result = run(c, stdin, args)
	}
	if result.Status != 0 {
		c.T.Fatalf("nyala %s: exit status %d:\n%s", strings.Join(args, " "), result.Status, result)
	}
	return result
}

func firstNode(c *clustertest.Cluster) string { return slices.Min(slices.Collect(maps.Keys(c.Nodes))) }

func run(c *clustertest.Cluster, stdin string, args []string) Result {
	env := func(name string) (string, bool) {
		if name == "NYALA_SERVER" {
			return firstNode(c) + ":7481", true
		}
		return "", false
	}

	// The end of a process would close its connections.
	process, exit := context.WithCancel(c.T.Context())
	defer exit()
	dial := func(_ context.Context, _, address string) (net.Conn, error) {
		conn, err := c.Net.Host("writer:1").Dial(process, address)
		if err == nil {
			context.AfterFunc(process, func() { conn.Close() })
		}
		return conn, err
	}

	tools := command.Tools{Dial: dial}
	if c.Shared != nil {
		tools.Shared = c.Shared
	}
	var stdout, stderr strings.Builder
	status := command.Main(args, strings.NewReader(stdin), &stdout, &stderr, env, tools)
	return Result{status, stdout.String(), stderr.String()}
}
