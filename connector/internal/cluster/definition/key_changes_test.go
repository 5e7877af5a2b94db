package definition_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"nyala/connector/internal/clustertest"
)

const keyedDefinition = `tables:
  - name: events
    columns:
      - {name: user, type: string}
      - {name: at, type: timestamp}
      - {name: x, type: string, nullable: true, cell: "a:x"}
      - {name: version, type: int64}
      - {name: cells, type: json, nullable: true}
    primary_key: [user, at]
    version_column: version
    cell_versions: cells
  - name: visits
    columns: [{name: visitor, type: string}, {name: day, type: timestamp}, {name: left, type: timestamp, nullable: true}]
    primary_key: [visitor, day]
connectors:
  - {name: app, topics: [app], table: events, format: hbase, hbase: {row_key: [{column: user, until: "#"}, {column: at}]}}
  - {name: visits, topics: [app], table: visits, write: upsert}
  - {name: changes, topics: [app], table: visits, format: debezium-json}
`

func TestApplyWarnsIfKeysAreReadDifferently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewHBaseClusterOf(t, 1, 1, keyedDefinition)
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		for _, change := range []struct{ from, to, want string }{
			{"{column: at}", "{column: at, unit: s}", "hbase.row_key"},
			{`until: "#"`, `until: "_"`, "hbase.row_key"},
			{"{column: at}", "{column: at, reversed: true}", "hbase.row_key"},
			{"{column: at}", "{column: at, unit: s}", "that earlier deletes have missed"},
			{"write: upsert", "timestamp_unit: s", "the unit of column day"},
			{"write: upsert", "time_zone: Europe/Berlin", "the time zone of column day"},
			{"write: upsert", "fields: {visitor: user.id}", "the source of column visitor"},
			{"write: upsert", "add: {visitor: key}", "the source of column visitor"},
			{"write: upsert", "constants: {visitor: ann}", "the source of column visitor"},
			{"write: upsert", "hash_columns: [visitor], hash_secret: 0123456789abcdef", "the hashing of column visitor"},
			{"format: debezium-json", "format: debezium-json, bytes: base64", "bytes of column visitor"},
			{"format: debezium-json", "format: debezium-json, bytes: text", ""},
			{"write: upsert", "fields: {visitor: visitor, left: {path: gone, unit: s}}", ""},
			{"format: hbase", "format: hbase, on_unknown_field: evolve", ""},
		} {
			req := clustertest.Replacing(strings.Replace(keyedDefinition, change.from, change.to, 1))
			req.DryRun = true
			plan, err := c.Submit("n1", req)
			got := fmt.Sprint(plan.Warnings)
			if err != nil || strings.Contains(got, "another primary key") != (change.want != "") || !strings.Contains(got, change.want) {
				t.Errorf("%s: got %s, %v, want a warning about %q", change.to, got, err, change.want)
			}
		}
	})
}
