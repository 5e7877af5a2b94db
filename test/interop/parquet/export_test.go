//go:build external

package parquet

import (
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

	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/test/internal/self"
	"nyala/tools/broker"
)

func TestMain(m *testing.M) { self.Main(m) }

// TestEnginesOpenAnExport runs a node with the README's table, exports it, and opens the directory
// with each engine.
func TestEnginesOpenAnExport(t *testing.T) {
	interpreter, dir := rig.Must(foreign.Python("requirements.txt")), t.TempDir()
	kafka := rig.FakeKafka(t, broker.Options{Topics: []string{"app-events"}, Partitions: 2}).Addresses()[0]
	admin := node(t, kafka)
	rows := produce(t, kafka, 3000)
	rig.Wait{Timeout: 2 * time.Minute}.Await(t, "the rows", func() error {
		count, err := admin.Run(t.Context(), "scan", "events", "--count")
		return rig.Expect(err == nil && string(count) == fmt.Sprintln(len(rows)), "got %q rows, want %d: %v", count, len(rows), err)
	})
	exports := filepath.Join(dir, "exports")
	for _, args := range [][]string{{"events", "--manifest", filepath.Join(exports, "events.json")}, {"nyala.gaps"}} {
		if _, err := admin.Run(t.Context(), append([]string{"export", "--to", exports, "--uuid", "text"}, args...)...); err != nil {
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
// columns. It returns the command line of an administrator.
func node(t *testing.T, kafka string) rig.CLI {
	readme, err := os.ReadFile(filepath.Join("..", "..", "..", "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	c := rig.NewCluster(t, rig.Options{Binary: self.Binary(t)})
	_, text, _ := strings.Cut(string(readme), "```yaml\n")
	text, _, _ = strings.Cut(text, "```")
	for _, change := range [][2]string{
		{`(?m)^ +- \{id: n[23],.*\n`, ""},
		{`(?m)^( +- )\{id: n1,.*$`, strings.Replace(c.Nodes[0].Entry(), "    - ", "${1}", 1)},
		{`(?m)^( +- )\{name: url,.*$`, "${0}\n${1}{name: session, type: uuid}\n${1}{name: value, type: float64, nullable: true}"},
		{`replicas: 3`, "replicas: 1"},
		{`brokers: \[.*\]`, "brokers: ['" + kafka + "']"},
	} {
		pattern := regexp.MustCompile(change[0])
		if !pattern.MatchString(text) {
			t.Fatalf("README.md: no %s in its configuration", pattern)
		}
		text = pattern.ReplaceAllString(text, change[1])
	}
	rig.Check(t, os.WriteFile(c.Config, []byte(text), 0o600))
	admin := rig.CLI{Binary: c.Binary, Config: c.Config}
	out, err := admin.Command(t.Context(), "access", "init", "--config", c.Config).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	admin.Token = regexp.MustCompile(`nyala_\w{64}`).FindString(string(out))
	c.Start(t, c.Nodes...)
	return admin
}

// produce writes n events over three days ending today, and returns them in the form that read.py
// expects.
func produce(t *testing.T, kafka string, n int) (rows [][5]any) {
	client := rig.KafkaClient(t, kafka, kgo.DefaultProduceTopic("app-events"))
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
