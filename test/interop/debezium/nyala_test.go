//go:build debezium

package debezium

// Nodes of the built binary.

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"nyala/test/acceptance"
)

type cluster struct {
	*acceptance.Cluster
	broker string
}

// startCluster builds nyala and starts three nodes. settings are the file's tables and connectors.
func startCluster(t *testing.T, broker string, registry *registry, settings string) *cluster {
	t.Helper()
	dir := t.TempDir()
	binary := filepath.Join(dir, "nyala")
	if out, err := exec.Command("go", "build", "-tags", "invariants", "-o", binary, "nyala").CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	nodes, err := acceptance.New(binary, dir, broker, 3)
	check(t, err)
	c := &cluster{nodes, broker}
	text, err := os.ReadFile(c.Config)
	check(t, err)
	head, _, _ := strings.Cut(string(text), "tables:") // it ends within kafka
	if registry != nil {
		head += "  schema_registry: {url: '" + registry.confluent + "'}\n"
	}
	writeFile(t, dir, filepath.Base(c.Config), head+settings)
	c.run(t, "config", "check", c.Config)
	t.Cleanup(func() {
		if t.Failed() {
			status, _ := c.Run(context.Background(), c.Any(), "status") // it fails if the cluster is not healthy
			t.Logf("%s\n%s", status, c.Nodes[c.Any()].Tail())
		}
		c.Close()
	})
	for _, node := range c.Nodes {
		check(t, node.Start())
	}
	return c
}

func (c *cluster) run(t *testing.T, args ...string) string {
	t.Helper()
	out, err := c.Run(t.Context(), c.Any(), args...)
	check(t, err)
	return strings.TrimSpace(string(out))
}

// crash kills nodes together, and starts them again.
func (c *cluster) crash(t *testing.T, nodes ...*acceptance.Process) {
	t.Helper()
	for _, node := range nodes {
		if !node.Running() {
			t.Fatalf("%s has ended by itself:\n%s", node.ID, node.Tail())
		}
		node.Kill()
	}
	for _, node := range nodes {
		check(t, node.Start())
	}
}

// hasRead fails unless the topics' checkpoints are at their ends and the cluster is healthy.
func (c *cluster) hasRead(t *testing.T, topics ...string) error {
	offsets, err := c.Offsets(t.Context(), c.Any())
	if err != nil {
		return err
	}
	records := recordCounts(t, c.broker)
	for _, topic := range topics {
		read, connectors := int64(0), map[string]bool{}
		for _, o := range offsets {
			if o.Topic == topic {
				read, connectors[o.Connector] = read+o.Checkpoint, true
			}
		}
		if left := records[topic]*int64(max(len(connectors), 1)) - read; left != 0 {
			return fmt.Errorf("%d records of %s are not read", left, topic)
		}
	}
	if letters, err := c.Run(t.Context(), c.Any(), "scan", "nyala.dead_letters", "--columns", "topic,reason", "--limit", "5", "--format",
		"ndjson"); err != nil {
		return err
	} else if len(letters) > 0 {
		t.Fatalf("there are dead letters:\n%s", letters)
	}
	_, err = c.Run(t.Context(), c.Any(), "status")
	return err
}
