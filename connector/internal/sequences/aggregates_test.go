package sequences_test

// Comparing repeated aggregates with the rows.

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"nyala/connector/read/query"
	"nyala/store/schema"
)

// checkAggregates expects groups by each plain column to match the rows, which are JSON objects. Every
// step sends the same requests, so the nodes find what their caches have of earlier steps.
func (c *cluster) checkAggregates(rows []string) {
	table, _ := c.view().Table(c.want.table)
	for _, column := range table.Schema.Columns {
		if !slices.Contains(groupedKinds, column.Type.Kind) {
			continue
		}
		counts := map[string]int{}
		for _, text := range rows {
			var row map[string]json.RawMessage
			check(json.Unmarshal([]byte(text), &row))
			if string(row["id"]) != "0" {
				counts[string(row[column.Name])]++
			}
		}
		var want []string
		for value, n := range counts {
			want = append(want, fmt.Sprintf(`{%q:%s,"count(id)":%d}`, column.Name, value, n))
		}
		slices.Sort(want)

		if got := c.groupsBy(column.Name); !slices.Equal(got, want) {
			check(fmt.Errorf("the groups by %s differ from the rows:\n  %s\n  %s", column.Name, got, want))
		}
	}
}

// groupedKinds are those whose equal values have equal texts.
var groupedKinds = []schema.Kind{schema.Int32, schema.Int64, schema.String, schema.Timestamp}

func (c *cluster) groupsBy(column string) []string {
	ctx, cancel := context.WithTimeout(c.T.Context(), time.Minute)
	defer cancel()
	request := query.Request{GroupBy: []string{column}, Aggregate: []string{"count(id)"}, Where: []string{"id != 0"}}
	in, err := c.Nodes["n1"].Reader.Rows(ctx, c.want.table, request)
	check(err)
	groups, err := readObjects(in.Stream, in.Columns)
	check(err)
	return groups
}
