package configs

import (
	"fmt"
	"strings"
	"testing"
)

const fromHBase = `cluster: {name: c, nodes: [{id: n1, peer: localhost:1, http: localhost:2, data: d}]}
kafka: {brokers: [localhost:9092]}
tables:
  - name: t
    columns:
      - {name: id, type: string}
      - {name: url, type: string, nullable: true, cell: "cf:url"}
      - {name: hits, type: int64, nullable: true, cell: "cf:hits"}
      - {name: v, type: int64}
      - {name: cells, type: json, nullable: true}
    primary_key: [id]
    version_column: v
    cell_versions: cells
connectors: [{name: c, topics: [t], table: t, format: hbase, hbase: {table: "ns:t", text: ["cf:hits"]}}]
`

func TestErrorsOfCellsSayWhatWorks(t *testing.T) {
	checkVariants(t, fromHBase, [][3]string{
		{"", "", ""},
		{"table: t,", `table: t, drop_fields: ["cf:url"],`, ""},
		{"table: t,", "table: t, drop_fields: [url],", "write family:qualifier"},
		{"    cell_versions: cells\n", "", "needs cell_versions"},
		{"    cell_versions: cells\n", "", "cell needs the table's cell_versions"},
		{"    version_column: v\n", "", "needs a version_column"},
		{"v, type: int64", "v, type: int32", "of type int64 or timestamp"},
		{"v, type: int64", "v, type: timestamp", "use a version_column of type int64"},
		{"json, nullable: true", "json", "must be of type json, nullable"},
		{"string, nullable: true", "string", "add nullable: true"},
		{`cell: "cf:url"`, `cell: "cf:hits"`, "column url already has the cell"},
		{`cell: "cf:url"`, `cell: "cf:*"`, "a column takes one qualifier"},
		{`, cell: "cf:url"`, "", "no record fills or deletes column url"},
		{`text: ["cf:hits"]`, "text: [hits]", "no column has the cell"},
		{"table: t,", "table: t, write: merge,", "remove write and fields"},
		{"table: t,", "table: t, fields: {url: u},", "remove write and fields"},
		{"table: t,", "table: t, add: {v: timestamp},", "only HBase's cells can fill it"},
		{"table: t,", "table: t, add: {id: key},", "got 0 columns for the row key"},
		{"table: t,", "table: t, rescue: cells,", "rescued values have no versions"},
	})
}

// checkVariants replaces c[0] with c[1] in a file, and expects the message c[2], or none.
func checkVariants(t *testing.T, file string, variants [][3]string) {
	t.Helper()
	for _, c := range variants {
		message := ""
		note := Doubts(func(f Fault) { message += f.Message })
		config, err := Parse("f", []byte(strings.Replace(file, c[0], c[1], 1)), nil, nil, note)
		if err != nil {
			message += err.Error()
		} else if stored, err := ParseStoredDefinition(config.StoredDefinition()); err != nil ||
			fmt.Sprint(stored.Tables, stored.Connectors) != fmt.Sprint(config.Tables, config.Connectors) {
			t.Errorf("%s: got %v from\n%s", c[1], err, config.StoredDefinition())
		}
		if (message == "") != (c[2] == "") || !strings.Contains(message, c[2]) {
			t.Errorf("%q instead of %q: got %s, want %s", c[1], c[0], message, c[2])
		}
	}
}

var withQualifiers = strings.NewReplacer(`, nullable: true, cell: "cf:hits"`, "", "cf:url", "cf:",
	"[id]", "[id, hits]\n    qualifier_columns: [hits]", `text: ["cf:hits"]`, "qualifier: [{column: hits}]").Replace(fromHBase)

func TestQualifiersArePrintedAsTheyWereRead(t *testing.T) {
	checkVariants(t, withQualifiers, [][3]string{{"", "", ""}})
}
