//go:build external

package engines

import (
	"bufio"
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/internal/rig"
)

var scale = flag.String("tpch.scale", "0.01", "the scale factor of TPC-H")

// TestTPCH sends TPC-H through Kafka, with updates and deletes. It compares the results twice:
// while the files contain the dead rows, and after the history has expired and they were compacted.
func TestTPCH(t *testing.T) {
	dir := t.TempDir()
	run := func(step, argument string) []byte {
		out, err := python(t, "requirements.txt", "-B", "tpch.py", step, dir, argument).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", step, err, out)
		}
		return out
	}
	run("records", *scale)
	config, err := os.ReadFile(filepath.Join(dir, "tables.yaml"))
	rig.Check(t, err)
	tables := []string{"region", "nation", "supplier", "customer", "part", "partsupp", "orders", "lineitem"}
	c := startCluster(t, string(config), tables...)
	for _, table := range tables {
		c.produceFile(table, filepath.Join(dir, table+".records"))
	}
	for _, table := range tables {
		c.awaitAll(table, 30*time.Minute)
		c.tablets("flush", table)
	}
	catalog, history := "http://"+c.Nodes[0].HTTP+"/iceberg", time.After(time.Minute)
	t.Logf("scale %s, before merging\n%s", *scale, run("compare", catalog))
	<-history
	for _, table := range tables {
		c.tablets("compact", table)
	}
	t.Logf("after merging\n%s", run("compare", catalog))
}

func (c *cluster) produceFile(topic, name string) {
	f, err := os.Open(name)
	rig.Check(c.t, err)
	defer f.Close()
	lines, first := bufio.NewScanner(f), kgo.AbortingFirstErrPromise(c.producer)
	for lines.Scan() {
		key, value, _ := bytes.Cut(bytes.Clone(lines.Bytes()), []byte("\t"))
		if len(value) == 0 {
			value = nil
		}
		c.producer.Produce(c.t.Context(), &kgo.Record{Topic: topic, Key: key, Value: value}, first.Promise())
	}
	rig.Check(c.t, lines.Err())
	rig.Check(c.t, first.Err())
}
