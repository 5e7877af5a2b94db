package configs

import (
	"fmt"
	"strings"
	"testing"
)

const rescuing = "rescue: extra"

func TestRescueNeedsANullableJSONColumnOfItsOwn(t *testing.T) {
	const file = `cluster: {name: c, nodes: [{id: n1, peer: localhost:1, http: localhost:2, data: d}]}
kafka: {brokers: [localhost:9092]}
tables:
- name: t
  primary_key: [id]
  columns:
  - {name: id, type: int64}
  - {name: note, type: string, nullable: true}
  - {name: required, type: json}
  - {name: preset, type: json, nullable: true, default: "{}"}
  - {name: extra, type: json, nullable: true}
connectors:
- {name: c, topics: [t], table: t, %s}
`
	for settings, want := range map[string]string{
		rescuing:                                    "",
		"rescue: extra, drop_fields: [secret]":      "",
		"rescue: extr":                              `did you mean "extra"`,
		"rescue: note":                              "of type string, want json",
		"rescue: required":                          "must be null",
		"rescue: preset":                            "must be null",
		"rescue: extra, format: raw":                "no fields to rescue",
		"rescue: extra, fields: {extra: more}":      "already in fields",
		"rescue: extra, add: {extra: key}":          "already in add",
		"rescue: extra, constants: {extra: 'true'}": "already in constants",
	} {
		c, err := Parse("n.yaml", fmt.Appendf(nil, file, settings), nil, nil, Doubts(func(f Fault) { t.Errorf("%s: %v", settings, f) }))
		if want != "" && !strings.Contains(fmt.Sprint(err), want) || want == "" && err != nil {
			t.Errorf("%s: got %v, want %q", settings, err, want)
		} else if err == nil && !strings.Contains(c.StoredDefinition(), rescuing) {
			t.Errorf("%s: the key is not printed:\n%s", settings, c.StoredDefinition())
		}
	}
}

const typedNested = "nested: typed"

func TestTypedNestedNeedsEvolve(t *testing.T) {
	if _, err := Parse("n.yaml", []byte(fileWithFormat("", typedNested)), nil, nil); !strings.Contains(fmt.Sprint(err),
		"only evolve adds columns") {
		t.Errorf("got %v", err)
	}
}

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
