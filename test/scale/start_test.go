//go:build external

package scale

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"nyala/connector/api"
	"nyala/store"
	"nyala/test/internal/rig"
)

const readingsTable = `columns: [{name: id, type: int64}, {name: user, type: int64}, {name: a, type: int64}, {name: b, type: int64},
  {name: c, type: int64}], primary_key: [id], hash: {buckets: 4}`

const readingsBuckets = 4

// testStart starts a node with 2 TB. Each tablet gets some 50 MB of real rows. Its largest file
// is then hard-linked under other keys. Only the real keys can be read.
func testStart(t *testing.T) {
	r := begin(t, setup{name: "5-start", binary: currentBinary(t), replicas: 1, memoryMiB: 1024,
		table: readingsTable, workload: &readings{}})
	r.ingest(6e6) // at any size, because links to small files would be compacted
	r.flush()
	r.command("tablet", "compact", "t")
	r.awaitCompactions()
	r.checkRows()
	status, err := r.status()
	rig.Check(t, err)
	node, want := r.Nodes[0], 2e12**sizeFlag
	rig.Check(t, r.stop(node))
	for _, tablet := range status.Tablets {
		if tablet.Table == "t" {
			rig.Check(t, store.Multiply(filepath.Join(node.Data, "tablets", tablet.ID), int64(want/readingsBuckets)))
		}
	}

	r.Start(r.t, node)
	r.await("a ready node", func() error { return r.Ready(t.Context()) })
	r.checkGets(1)
	r.atMost("MB read by a start and a first get", readBytes(t, node.PID())/1e6, 100)
	r.checkGets(200)
	r.checkEnd()
	status, err = r.status()
	rig.Check(t, err)
	end := r.sample()
	r.check(min(tableBytes(status), end.tabletMiB*mib) >= want, "the table has %.1f GB in %d rowsets, and its files %.1f, want %.1f",
		tableBytes(status)/1e9, end.files, end.tabletMiB*mib/1e9, want/1e9)
}

func tableBytes(s api.Status) float64 {
	for _, table := range s.Tables {
		if table.Name == "t" {
			return float64(table.Bytes)
		}
	}
	return 0
}

// readBytes returns what a process has read, including from sockets and the page cache.
func readBytes(t *testing.T, pid int) (n float64) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	rig.Check(t, err)
	_, err = fmt.Sscanf(string(text), "rchar: %f", &n)
	rig.Check(t, err)
	return n
}

// readings are incompressible rows in key order.
type readings struct{ all digest }

func (w *readings) generate(r *record, i int64) {
	r.integer("id", i)
	for sequence, name := range []string{"user", "a", "b", "c"} {
		r.integer(name, noise(i, int64(sequence)))
	}
	w.all.add(r.hash)
}

func (w *readings) expected() digest { return w.all }

func (w *readings) probe(random int64) (key, int64) {
	id := random % int64(w.all.rows)
	return key{"id": id}, noise(id, 0)
}
