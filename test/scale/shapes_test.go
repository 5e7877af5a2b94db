//go:build external

package scale

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

const (
	shapeGrowth   = 10  // from the usual size to the large one
	costGrowthMax = 1.5 // of the CPU time for a row
	shapeQuiet    = 10 * time.Second
	writesQuiet   = 3 * time.Second
	// An operation is repeated for this much CPU time of the nodes, which the kernel counts in steps of 10 ms.
	operationSeconds = 3
	// It first runs as long without being measured, so that what a node loads only once does not count.
	warmUpSeconds = operationSeconds
)

var shapes = map[string]func(*testing.T){
	"devices": testDevices,
	"large":   testLargeRows,
	"sparse":  testSparseColumns,
	"zipf":    testZipfKeys,
}

// shape is a kind of data whose costs must not depend on the size of its table.
type shape struct {
	setup
	records int64 // at the usual size
	// age, if not nil, follows the ingestion of more records, and is not measured.
	age        func(r *run, records int64)
	operations []operation // the writes come last, because their flushes would count for the reads
}

// operation is a typical request. do sends it for the nth time, and returns its number of rows.
type operation struct {
	name string
	do   func(r *run, n int64) int64
}

// measurement is the CPU time of all nodes for a row.
type measurement struct {
	name      string
	micros    float64
	reference float64 // see referenceMicros
}

func (s shape) test(t *testing.T) {
	s.binary, s.replicas, s.memoryMiB = currentBinary(t), 3, 256
	r := begin(t, s.setup)
	usual := s.grow(r, s.records)
	for i, large := range s.grow(r, (shapeGrowth-1)*s.records) {
		growth, slowdown := large.micros/usual[i].micros, large.reference/usual[i].reference
		figure := fmt.Sprintf("%s, %.2f and %.2f us a row, ratio %.2f, and at equal speed of the cores", large.name, usual[i].micros,
			large.micros, growth)
		r.atMost(figure, growth/slowdown, costGrowthMax)
	}
	r.flush()
	r.eventually("all replicas have the same files", r.replicasAgree)
	r.checkEnd()
}

// grow ingests more records, measures each operation, and checks the rows.
func (s shape) grow(r *run, records int64) (all []measurement) {
	measure := func(name string, work func() (seconds float64, rows int64)) {
		var seconds float64
		var rows int64
		reference := r.referenceMicros(func() { seconds, rows = work() })
		m := measurement{name, seconds * 1e6 / float64(rows), reference}
		peak := r.history.account(r.Nodes).peakMiB
		r.logf("%s: %d rows at %.2f us; reference %.0f us; peak %.0f MiB", name, rows, m.micros, reference, peak)
		all = append(all, m)
	}
	measure("ingestion with its compactions", func() (float64, int64) {
		before := r.cpuSeconds()
		r.ingest(r.topic.sent + records)
		return r.awaitQuietFiles(shapeQuiet) - before, records
	})
	if s.age != nil {
		s.age(r, records)
		r.awaitQuietFiles(shapeQuiet)
	}
	n := r.topic.sent
	repeat := func(o operation, seconds float64) (spent float64, rows int64) {
		for before := r.cpuSeconds(); spent < seconds*min(*sizeFlag, 1) || rows == 0; n++ {
			rows += o.do(r, n)
			spent = r.cpuSeconds() - before
		}
		return spent, rows
	}
	for _, o := range s.operations {
		written := r.topic.sent + r.putRows
		repeat(o, warmUpSeconds)
		if r.topic.sent+r.putRows > written { // a compaction of all earlier writes would count for the next few
			r.awaitQuietFiles(writesQuiet)
		}
		measure(o.name, func() (float64, int64) { return repeat(o, operationSeconds) })
	}
	r.checkRows()
	return all
}

func (r *run) cpuSeconds() float64 { return r.history.account(r.Nodes).cpuSeconds }

// gets reads one row by its key, with these columns or all.
func gets(name string, columns ...string) operation {
	return operation{name, func(r *run, n int64) int64 {
		k, want := r.workload.probe(noise(n, 14))
		if got, err := r.get(k, columns...); err != nil || got != want {
			r.t.Fatalf("get %v: user %d and %v, want %d", k, got, err, want)
		}
		return 1
	}}
}

// scansOfAll sends a scan that must return each row.
func scansOfAll(name string, request api.ScanRequest) operation {
	return operation{name, func(r *run, _ int64) int64 { return r.checkScan(request, int64(r.workload.expected().rows)) }}
}

// checkScan sends a scan as the clients do, and returns its number of rows, which must be want.
func (r *run) checkScan(request api.ScanRequest, want int64) int64 {
	response, err := r.client().Do(r.t.Context(), http.MethodPost, "/api/v1/tables/t/scan", nil, request)
	rig.Check(r.t, err)
	defer response.Body.Close()
	for in := bufio.NewReaderSize(response.Body, mib); ; {
		line, err := in.ReadSlice('\n')
		rig.Check(r.t, err)
		if bytes.HasPrefix(line, []byte(`{"rows"`)) {
			continue
		}
		var m api.ScanMessage
		rig.Check(r.t, json.Unmarshal(line, &m))
		if m.Error != nil || m.End != nil && m.End.Rows != want {
			r.t.Fatalf("scan %+v: got %s, want %d rows", request, line, want)
		} else if m.End != nil {
			return want
		}
		_, err = in.Discard(m.Bytes)
		rig.Check(r.t, err)
	}
}

// put writes this many records of the workload directly, and returns their number.
func (r *run) put(op string, rows int64, generate func(*record, int64)) int64 {
	body := make([]json.RawMessage, rows)
	for i := range body {
		var row record
		r.putRows++
		generate(&row, 1<<40+r.putRows) // beyond the topic's records
		body[i] = row.finish()
	}
	response, err := r.client().Do(r.t.Context(), http.MethodPost, "/api/v1/tables/t/rows", url.Values{"op": {op}}, body)
	rig.Check(r.t, err)
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body) // so that the connection is reused
	rig.Check(r.t, err)
	return rows
}
