//go:build external

package scale

import (
	"fmt"
	"strconv"
	"testing"

	"nyala/connector/api"
)

// Each kind of event fills its own columns, of which every fifth is text.
const eventKinds, kindColumns, textEvery = 50, 10, 5

func testSparseColumns(t *testing.T) {
	w, columns := &sparseEvents{}, "{name: id, type: int64}, {name: user, type: int64}"
	for c := range eventKinds * kindColumns {
		kind := "int64"
		if c%textEvery == 0 {
			kind = "string"
		}
		w.names = append(w.names, fmt.Sprint("c", c))
		columns += fmt.Sprintf(",\n  {name: c%d, type: %s, nullable: true}", c, kind)
	}
	table := "columns: [" + columns + "], primary_key: [id], hash: {buckets: 1}"
	shape{
		setup:   setup{name: "shape-sparse", table: table, workload: w, batch: 2500},
		records: scaled(200e3),
		operations: []operation{
			gets("a get of two columns", "user", "c1"),
			gets("a get of all columns"),
			scansOfAll("a scan of one column", api.ScanRequest{Format: "arrow", Columns: []string{"c1"}}),
			scansOfAll("a resumable scan of ten columns", api.ScanRequest{Resume: api.CursorStart, Columns: w.names[:kindColumns]}),
			{"a put", func(r *run, _ int64) int64 { return r.put("upsert", 1000, w.generate) }},
		},
	}.test(t)
}

// sparseEvents are rows of random kinds with ascending keys.
type sparseEvents struct {
	names []string
	all   digest
}

func (w *sparseEvents) generate(r *record, _ int64) {
	var buffer [64]byte
	id := int64(w.all.rows)
	first := noise(id, 1) % eventKinds * kindColumns
	r.integer("id", id)
	r.integer("user", noise(id, 0))
	r.nulls(first)
	for c := first; c < first+kindColumns; c++ {
		v := noise(id, 2+c-first)
		if c%textEvery == 0 {
			r.quoted(w.names[c], strconv.AppendInt(append(buffer[:0], "https://shop.example/p/"...), v%50, 10))
		} else {
			r.integer(w.names[c], v%1e6)
		}
	}
	r.nulls(int64(len(w.names)) - first - kindColumns)
	w.all.add(r.hash)
}

func (w *sparseEvents) expected() digest { return w.all }

func (w *sparseEvents) probe(random int64) (key, int64) {
	id := random % int64(w.all.rows)
	return key{"id": id}, noise(id, 0)
}
