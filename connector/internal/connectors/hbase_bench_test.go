package connectors_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/internal/node"
)

const cellsConfig = `
cluster: {name: test, nodes: [{id: n1, peer: 'n1:7401', http: 'n1:7481', data: %q}]}
node: {memory: 4GiB}
kafka: {brokers: [%q]}
tables:
  - name: cells
    columns: [{name: id, type: string}, %s{name: version, type: int64}, {name: versions, type: json, nullable: true}]
    primary_key: [id]
    version_column: version
    cell_versions: versions
    hash: {columns: [id], buckets: 4}
connectors: [{name: cells, topics: [cells], table: cells, format: hbase}]
`

const (
	benchmarkCells  = 600_000 // that arrive row by row
	scatteredRows   = 3_000
	scatteredRounds = 10
)

// BenchmarkCells reports the CPU time for one of HBase's cells, from Kafka to a flushed file. It includes
// the broker's. The cells first arrive row by row. Then each round changes one cell of many rows, and
// waits for it, so that no two cells of a row share a log entry.
func BenchmarkCells(b *testing.B) {
	for _, width := range []int{10, 200} {
		b.Run(fmt.Sprint(width), func(b *testing.B) {
			var byRow, scattered time.Duration
			for b.Loop() {
				first, second := measureCells(b, width)
				byRow, scattered = byRow+first, scattered+second
			}
			b.ReportMetric(float64(byRow)/float64(b.N*benchmarkCells), "cpu-ns/cell-by-row")
			b.ReportMetric(float64(scattered)/float64(b.N*scatteredRows*scatteredRounds), "cpu-ns/scattered-cell")
		})
	}
}

func measureCells(b *testing.B, width int) (byRow, scattered time.Duration) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "cells"))
	mustInBenchmark(b, err)
	defer broker.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...), kgo.DefaultProduceTopic("cells"))
	mustInBenchmark(b, err)
	defer client.Close()
	var sent int64
	put := func(row, column int) {
		record := putCell(fmt.Sprint("user", row), fmt.Sprint("d:c", column), 1_795_000_000_000+sent/int64(width))
		client.Produce(context.Background(), &kgo.Record{Value: []byte(record.String())}, nil)
		sent++
	}
	for i := range benchmarkCells {
		put(i/width, i%width)
	}
	mustInBenchmark(b, client.Flush(b.Context()))
	var columns strings.Builder
	for i := range width {
		fmt.Fprintf(&columns, `{name: c%d, type: string, nullable: true, cell: "d:c%[1]d"}, `, i)
	}
	runtime.GC()
	before := processTime(b)
	n := startBenchmarkNode(b, fmt.Sprintf(cellsConfig, b.TempDir(), broker.ListenAddrs()[0], &columns), broker, node.FlushOptions{})
	defer n.Close()
	await := func() {
		for n.Connectors.Statuses()["cells"].Counters.Rows < sent {
			time.Sleep(20 * time.Millisecond)
		}
	}
	await()
	flushUserTables(b, n)
	byRow = processTime(b) - before
	for range scatteredRounds {
		for _, row := range rand.Perm(scatteredRows) {
			put(row, rand.IntN(width))
		}
		await()
	}
	flushUserTables(b, n)
	return byRow, processTime(b) - before - byRow
}
