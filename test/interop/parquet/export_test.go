//go:build foreign

package parquet

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/command"
	"nyala/internal/launch"
	"nyala/test/foreign"
	"nyala/tools/broker"
	"nyala/tools/child"
)

// runVariable, if set, runs this binary as nyala with the given arguments.
const runVariable = "NYALA_FOREIGN_RUN"

func TestMain(m *testing.M) {
	if os.Getenv(runVariable) != "" {
		os.Exit(command.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.LookupEnv, command.Tools{}))
	}
	os.Exit(m.Run())
}

// TestEnginesOpenAnExport runs a node with the README's table, exports it, and opens the directory
// with each engine.
func TestEnginesOpenAnExport(t *testing.T) {
	interpreter := python(t)
	dir := t.TempDir()
	b, err := broker.Start(broker.Options{Topics: []string{"app-events"}, Partitions: 2})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	env := node(t, dir, b.Addresses())
	rows := produce(t, b.Addresses(), 3000)
	nyala := func(args ...string) (string, error) {
		var out, words bytes.Buffer
		if status := command.Main(args, nil, &out, &words, func(name string) (string, bool) { return env[name], env[name] != "" },
			command.Tools{}); status != 0 {
			return "", fmt.Errorf("nyala %s: exit status %d: %s", strings.Join(args, " "), status, &words)
		}
		return strings.TrimSpace(out.String()), nil
	}
	count, err := "", error(nil)
	for deadline := time.Now().Add(2 * time.Minute); count != fmt.Sprint(len(rows)); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("got %q rows, want %d: %v\n%s", count, len(rows), err, child.Tail(filepath.Join(dir, "n1.log"), 20))
		}
		count, err = nyala("scan", "events", "--count")
	}
	exports := filepath.Join(dir, "exports")
	for _, args := range [][]string{{"events", "--manifest", filepath.Join(exports, "events.json")}, {"nyala.gaps"}} {
		if _, err := nyala(append([]string{"export", "--to", exports, "--uuid", "text"}, args...)...); err != nil {
			t.Fatal(err)
		}
	}
	model, err := json.Marshal(rows)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "model.json"), model, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	read := exec.Command(interpreter, "read.py", filepath.Join(exports, "events"), filepath.Join(dir, "model.json"),
		filepath.Join(exports, "nyala.gaps"))
	out, err := read.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Error(err)
	}
}

// node runs one node with the README's configuration, but with different addresses and two more
// columns. It returns the environment of an administrator.
func node(t *testing.T, dir string, brokers []string) map[string]string {
	readme, err := os.ReadFile(filepath.Join("..", "..", "..", "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	nodes, err := launch.NewNodes(1, 1, dir)
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(readme), "```yaml\n")
	text, _, _ = strings.Cut(text, "```")
	for _, change := range [][2]string{
		{`(?m)^ +- \{id: n[23],.*\n`, ""},
		{`(?m)^( +- )\{id: n1,.*$`, strings.Replace(nodes[0].Entry(), "    - ", "${1}", 1)},
		{`(?m)^( +- )\{name: url,.*$`, "${0}\n${1}{name: session, type: uuid}\n${1}{name: value, type: float64, nullable: true}"},
		{`replicas: 3`, "replicas: 1"},
		{`brokers: \[.*\]`, "brokers: ['" + strings.Join(brokers, "', '") + "']"},
	} {
		pattern := regexp.MustCompile(change[0])
		if !pattern.MatchString(text) {
			t.Fatalf("README.md: no %s in its configuration", pattern)
		}
		text = pattern.ReplaceAllString(text, change[1])
	}
	file := filepath.Join(dir, "nyala.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var words strings.Builder
	if command.Main([]string{"access", "init", "--config", file}, nil, &words, &words, os.LookupEnv, command.Tools{}) != 0 {
		t.Fatal(words.String())
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(runVariable, "1")
	if err := nodes[0].Start(self, file); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nodes.Kill)
	return map[string]string{"NYALA_CONFIG": file, "NYALA_TOKEN": regexp.MustCompile(`nyala_\w{64}`).FindString(words.String())}
}

// produce writes n events over three days ending today, and returns them in the form that read.py
// expects.
func produce(t *testing.T, brokers []string, n int) (rows [][5]any) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic("app-events"), kgo.DisableClientMetrics())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	first := time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -2)
	for i := range n {
		at := first.Add(time.Duration(i) * 48 * time.Hour / time.Duration(n-1)).Truncate(time.Microsecond) // spans both midnights
		session := fmt.Sprintf("%08x-0000-4000-8000-%012x", i*7919, i)
		record := map[string]any{"tenant": i % 5, "ts": at.Format(time.RFC3339Nano), "event_id": i, "user": map[string]any{"id": i % 100},
			"session": session}
		row := [5]any{i, at.UnixMicro(), session, nil, nil}
		if i%3 > 0 {
			record["url"], record["value"] = fmt.Sprintf("/p/%d?q=ä", i%50), float64(i)/8
			row[3], row[4] = record["url"], record["value"]
		}
		value, err := json.Marshal(record)
		if err != nil {
			t.Fatal(err)
		}
		client.Produce(context.Background(), &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
			if err != nil {
				t.Errorf("produce: %v", err)
			}
		})
		rows = append(rows, row)
	}
	if err := client.Flush(context.Background()); err != nil {
		t.Fatal(err)
	}
	return rows
}

// python creates a cached environment with the engines, and returns its interpreter.
func python(t *testing.T) string {
	interpreter, err := foreign.Python("requirements.txt")
	if err != nil {
		t.Fatal(err)
	}
	return interpreter
}
