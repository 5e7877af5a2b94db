//go:build foreign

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
)

var scale = flag.String("tpch.scale", "0.01", "the scale factor of TPC-H")

// TestTPCH sends TPC-H through Kafka, with updates and deletes. The dead rows stay in the merged
// files, because the tables' history has not passed them.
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
	check(t, err)
	tables := []string{"region", "nation", "supplier", "customer", "part", "partsupp", "orders", "lineitem"}
	c := startCluster(t, string(config), tables...)
	for _, table := range tables {
		c.produceFile(table, filepath.Join(dir, table+".records"))
	}
	for _, table := range tables {
		c.awaitAll(table, 30*time.Minute)
		c.tablets("flush", table)
		c.tablets("compact", table)
	}
	t.Logf("scale %s\n%s", *scale, run("compare", "http://"+c.servers[0]+"/iceberg"))
}

func (c *cluster) produceFile(topic, name string) {
	f, err := os.Open(name)
	check(c.t, err)
	defer f.Close()
	lines, first := bufio.NewScanner(f), kgo.AbortingFirstErrPromise(c.producer)
	for lines.Scan() {
		key, value, _ := bytes.Cut(bytes.Clone(lines.Bytes()), []byte("\t"))
		if len(value) == 0 {
			value = nil
		}
		c.producer.Produce(c.t.Context(), &kgo.Record{Topic: topic, Key: key, Value: value}, first.Promise())
	}
	check(c.t, lines.Err())
	check(c.t, first.Err())
}
