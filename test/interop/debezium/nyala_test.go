//go:build external

package debezium

// Nodes of the built binary.

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"nyala/test/internal/rig"
)

// waitMax is the timeout for one condition on a busy machine.
const waitMax = 10 * time.Minute

type cluster struct {
	*rig.Cluster
	broker string
}

// startCluster builds nyala and starts three nodes. settings are the file's tables and connectors.
func startCluster(t *testing.T, broker string, registry *registry, settings string) *cluster {
	t.Helper()
	o := rig.Options{Binary: rig.Binary(t, rig.Invariants), Nodes: 3, Memory: "1GiB", Kafka: broker, Definition: settings}
	c := &cluster{rig.NewCluster(t, o), broker}
	if registry != nil {
		rig.Check(t, c.Replace("\nkafka:\n", "\nkafka:\n  schema_registry: {url: '"+registry.confluent+"'}\n"))
	}
	c.Nyala(t, "config", "check", c.Config)
	t.Cleanup(func() {
		if t.Failed() {
			status, _ := c.Any().Run(context.Background(), "status") // it fails if the cluster is not healthy
			t.Logf("%s", status)
		}
	})
	c.Start(t, c.Nodes...)
	return c
}

// crash kills nodes together, and starts them again.
func (c *cluster) crash(t *testing.T, nodes ...*rig.Node) {
	t.Helper()
	c.Kill(t, nodes...)
	c.Start(t, nodes...)
}

// hasRead fails unless the topics' checkpoints are at their ends and the cluster is healthy.
func (c *cluster) hasRead(t *testing.T, topics ...string) error {
	offsets, err := c.Any().Offsets(t.Context())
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
	if letters, err := c.Any().Run(t.Context(), "scan", "nyala.dead_letters", "--columns", "topic,reason", "--limit", "5", "--format",
		"ndjson"); err != nil {
		return err
	} else if len(letters) > 0 {
		t.Fatalf("there are dead letters:\n%s", letters)
	}
	_, err = c.Any().Run(t.Context(), "status")
	return err
}

func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	file := filepath.Join(dir, name)
	rig.Check(t, os.WriteFile(file, []byte(text), 0o644))
	return file
}
