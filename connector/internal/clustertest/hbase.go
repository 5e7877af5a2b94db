package clustertest

// The records of HBase's Kafka proxy, and a model of HBase.

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/internal/ingest/translate/hbase"
)

// HBaseDefinition mirrors the table of HBaseHistory.
const HBaseDefinition = `tables:
  - name: events
    columns:
      - {name: id, type: string}
      - {name: x, type: string, nullable: true, cell: "a:x"}
      - {name: y, type: string, nullable: true, cell: "a:y"}
      - {name: z, type: string, nullable: true, cell: "b:"}
      - {name: version, type: int64}
      - {name: cells, type: json, nullable: true}
    primary_key: [id]
    version_column: version
    cell_versions: cells
    hash: {columns: [id], buckets: 2}
    history: 30d
connectors: [{name: app, topics: [app], table: events, format: hbase, on_unknown_field: evolve}]
`

// HBaseColumns are the columns of HBaseRows.
var HBaseColumns = []string{"id", "x", "y", "z"}

var hbaseCells = []string{"a:x", "a:y", "b:"}

// NewHBaseCluster returns a cluster with HBaseDefinition, and a topic of three partitions.
func NewHBaseCluster(t *testing.T, nodes int, seed uint64) *Cluster {
	return NewHBaseClusterOf(t, nodes, seed, HBaseDefinition)
}

// NewHBaseClusterOf is NewHBaseCluster with another definition.
func NewHBaseClusterOf(t *testing.T, nodes int, seed uint64, definition string) *Cluster {
	head, _, _ := strings.Cut(versionsConfig, "tables:")
	return NewOf(t, nodes, 1, seed, head+definition, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(3, "app"))
}

// HBaseCell is a put or a delete. A delete without a qualifier is that of the family.
type HBaseCell struct {
	Row, Cell string
	Timestamp int64
	Deletes   bool
}

// String returns the record. A put's value is derived from its cell and timestamp.
func (c HBaseCell) String() string {
	text := func(b []byte, s string) []byte { return append(binary.AppendVarint(b, int64(len(s))), s...) }
	b, value := append(binary.AppendVarint(text(nil, c.Row), c.Timestamp), 0), fmt.Sprint(c.Cell, c.Timestamp)
	if c.Deletes {
		b[len(b)-1], value = 1, ""
	}
	family, qualifier, _ := strings.Cut(c.Cell, ":")
	return string(text(text(text(text(b, value), qualifier), family), "t"))
}

// HBaseHistory returns puts and deletes of some rows in no order, many with equal timestamps.
func HBaseHistory(rng *rand.Rand, rows int) (cells []HBaseCell) {
	for range 6 * rows {
		c := HBaseCell{fmt.Sprint("r", rng.IntN(rows)), hbaseCells[rng.IntN(len(hbaseCells))], rng.Int64N(8), rng.IntN(5) < 2}
		if c.Deletes && rng.IntN(2) == 0 {
			c.Cell = c.Cell[:2]
		}
		cells = append(cells, c)
	}
	return cells
}

// newestCells returns the timestamps of the cells that a history leaves, by row and cell.
func newestCells(history []HBaseCell) map[string]map[string]int64 {
	newest := map[string]map[string]int64{}
	for _, put := range history {
		if !put.Deletes && !slices.ContainsFunc(history, func(d HBaseCell) bool {
			return d.Deletes && d.Row == put.Row && d.Timestamp >= put.Timestamp && (d.Cell == put.Cell || d.Cell == put.Cell[:2])
		}) {
			if newest[put.Row] == nil {
				newest[put.Row] = map[string]int64{}
			}
			newest[put.Row][put.Cell] = max(newest[put.Row][put.Cell], put.Timestamp)
		}
	}
	return newest
}

// HBaseRows returns what a scan of HBase shows after a history, in key order.
func HBaseRows(history []HBaseCell) (rows []string) {
	newest := newestCells(history)
	for _, key := range slices.Sorted(maps.Keys(newest)) {
		row := key
		for _, cell := range hbaseCells {
			if timestamp, ok := newest[key][cell]; ok {
				row += fmt.Sprint("|", cell, timestamp)
			} else {
				row += "|NULL"
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// WithPhoenixKeys changes HBaseDefinition to read the row keys of PhoenixKey.
func WithPhoenixKeys(definition string) string {
	return strings.NewReplacer("    primary_key: [id]", "      - {name: at, type: timestamp}\n    primary_key: [id, at]",
		"format: hbase", "format: hbase, hbase: {encoding: phoenix, "+
			"row_key: [{salt: phoenix, buckets: 4}, {column: id}, {column: at, descending: true}]}").Replace(definition)
}

// PhoenixKey returns a row key of a salt, a VARCHAR and a descending DATE.
func PhoenixKey(id string, at time.Time) string {
	key := binary.BigEndian.AppendUint64([]byte(id+"\x00"), uint64(math.MaxInt64-at.UnixMilli()))
	return string(append([]byte{hbase.PhoenixSalt(key, 4)}, key...))
}
