package configs

import (
	"fmt"
	"strings"
	"testing"
)

const versionsFile = `cluster: {name: c, nodes: [{id: n1, peer: localhost:1, http: localhost:2, data: d}]}
kafka: {brokers: [localhost:9092], schema_registry: {url: http://localhost:8081}}
tables:
- {name: a, columns: [{name: id, type: int64}, {name: seq, type: int64}, {name: card, type: string, nullable: true}], primary_key: [id], %s}
connectors:
- {name: c, topics: [a], table: a, %s}
`

func TestVersionColumnAndMerge(t *testing.T) {
	const versioned = "version_column: seq"
	for _, c := range []struct{ table, connector, fault string }{
		{versioned, "write: merge", ""},
		{"", "write: merge, format: avro", ""},
		{"", "write: merge, format: csv, csv: {header: true}", ""},
		{"version_column: sec", "", `did you mean "seq"`},
		{"version_column: card", "", "want an integer or a timestamp"},
		{"version_column: id", "", "is in the primary key"},
		{versioned, "write: insert", "keeps the highest seq"},
		{"", "write: merge, format: protobuf", "cannot distinguish"},
		{"", "write: merge, format: raw", "no fields"},
		{"", "write: merge, format: csv", "set csv.header"},
		{"", "write: merge, format: debezium-json", "set write: changes"},
	} {
		config, faults := testEnv{}.parse(t, "nyala.yaml", fmt.Sprintf(versionsFile, c.table, c.connector))
		if c.fault == "" && faults == nil {
			checkPrintsAgain(t, testEnv{}, "nyala.yaml", config)
		} else if c.fault == "" || len(faults) != 1 || !strings.Contains(faults[0].Error(), c.fault) {
			t.Errorf("%s, %s: got %v, want %q", c.table, c.connector, faults, c.fault)
		}
	}
}
