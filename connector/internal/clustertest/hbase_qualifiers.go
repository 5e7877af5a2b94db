package clustertest

// An HBase family whose qualifiers are data.

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// QualifierDefinition has a row for each cell in the family a of QualifierHistory.
const QualifierDefinition = `tables:
  - name: events
    columns:
      - {name: id, type: string}
      - {name: q, type: int32}
      - {name: version, type: int64}
      - {name: cells, type: json, nullable: true}
      - {name: value, type: string, nullable: true, cell: "a:"}
    primary_key: [id, q]
    qualifier_columns: [q]
    version_column: version
    cell_versions: cells
    hash: {buckets: 2}
    history: 30d
connectors: [{name: app, topics: [app], table: events, format: hbase, hbase: {qualifier: [{column: q, encoding: text}]}}]
`

// QualifierColumns are the columns of QualifierRows.
var QualifierColumns = []string{"id", "q", "value"}

// QualifierHistory is HBaseHistory for qualifiers that are digits. One row key starts with another.
func QualifierHistory(rng *rand.Rand, rows int) (cells []HBaseCell) {
	for range 16 * rows {
		family := []string{"a:", "a:", "a:", "b:"}[rng.IntN(4)]
		c := HBaseCell{strings.Repeat("r", 1+rng.IntN(rows)), fmt.Sprint(family, rng.IntN(5)), rng.Int64N(8), rng.IntN(4) == 0}
		if c.Deletes && rng.IntN(2) == 0 {
			c.Cell = family
		}
		cells = append(cells, c)
	}
	return cells
}

// QualifierRows returns the cells that HBase has in the family a after a history, in key order.
func QualifierRows(history []HBaseCell) (rows []string) {
	newest := newestCells(history)
	for _, key := range slices.Sorted(maps.Keys(newest)) {
		for _, cell := range slices.Sorted(maps.Keys(newest[key])) {
			if qualifier, ok := strings.CutPrefix(cell, "a:"); ok {
				rows = append(rows, fmt.Sprint(key, "|", qualifier, "|", cell, newest[key][cell]))
			}
		}
	}
	return rows
}
