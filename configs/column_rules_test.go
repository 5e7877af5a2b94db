package configs

import (
	"os"
	"regexp"
	"testing"
)

const withColumnRules = `cluster: {name: c, nodes: [{id: n1, peer: localhost:1, http: localhost:2, data: d}]}
kafka: {brokers: [localhost:9092]}
tables:
  - name: t
    columns:
      - {name: hour, type: timestamp, round: 1h}
      - {name: day, type: date, nullable: true, round: {every: 1d, time_zone: Europe/Berlin}}
      - {name: began, type: timestamp, nullable: true, merge: min}
      - {name: entry, type: string, nullable: true, merge: first, by: began}
      - {name: props, type: json, nullable: true}
      - {name: tags, type: "map<string,list<string>>", nullable: true}
      - {name: plan, type: string, nullable: true, from: props.plan}
      - {name: written_at, type: timestamp, set: write_time}
    primary_key: [hour]
connectors: [{name: c, topics: [t], table: t, write: merge, add: {day: timestamp}}]
`

func TestErrorsOfColumnRulesSayWhatWorks(t *testing.T) {
	checkVariants(t, withColumnRules, [][3]string{
		{"", "", ""},
		{"round: 1h", "round: 7d", ""},
		{"round: 1h", `round: {every: 90m, time_zone: "+05:30"}`, ""},
		{"round: 1h", "round: {every: 1h, time_zone: UTC}", ""},
		{"round: 1h", "round: 1w", "7d"},
		{"round: 1h", "round: 30d", "for months, round to 1d"},
		{"round: 1h", "round: 0s", "whole seconds that divide a day"},
		{"round: 1h", "round: hour", "a period such as 1m"},
		{"round: 1h", "round: {time_zone: UTC}", "such as every: 1d"},
		{"Europe/Berlin", "Berlin", "Europe/Berlin"},
		{"every: 1d", "every: 1h", "a date can be rounded only to 1d or 7d"},
		{"timestamp, round", "int64, round", "cannot be rounded"},
		{"round: 1h", "round: 1h, default: 2026-01-01T00:00:00Z", "cannot have a default"},
		{"[hour]", "[hour]\n    expire: {column: hour, after: 30m}", "before their period of 1h has ended"},
		{"[hour]", "[hour]\n    range: {column: hour, every: 10m, retain: 30m}", "before their period of 1h has ended"},
		{"write: merge", "write: changes", "would delete its entire period"},
		{"add: {day: timestamp}", "fields: {day: {path: time, unit: s}}", ""},
		{"[hour]", "[written_at]\n    version_column: hour", "each record's own version"},

		{"first, by: began", "last", "last needs by"},
		{"merge: first", "merge: last", "needs a time with merge: max"},
		{"merge: first", "merge: max", "only merge: first and merge: last"},
		{"merge: min", "merge: min, round: 1h", "would have the same time"},
		{"by: began", "by: begun", "there is no column"},
		{"by: began", "by: plan", "want a timestamp, a date or an integer"},
		{"string, nullable: true, merge: first", "string, merge: first", "add nullable: true"},

		{"props.plan", `props.a\.b.c`, ""},
		{"props.plan", "tags.colours", ""},
		{"props.plan", `"props['plan']"`, "names separated by dots"},
		{"props.plan", "props", "is an entire column"},
		{"props.plan", "context.plan", "set fields: {plan: context.plan}"},
		{"props, type: json", "props, type: struct, fields: [{name: tier, type: string}]", "props has no field plan"},
		{"props.plan", "tags.colours.first", "tags.colours is of type list<string>"},
		{"string, nullable: true, from", "string, from", "add nullable: true"},
		{"from: props.plan", "from: props.plan, default: free", "cannot have a default"},
		{"from: props.plan", "from: props.plan, merge: max", "cannot have merge"},
		{"json, nullable: true", "json, nullable: true, merge: first", "which this one would not follow"},
		{"json, nullable: true", "json, nullable: true, from: props.plan", "is itself filled from"},
		{"[hour]", "[hour, plan]", "a delete or an update has its key"},
		{"add: {", "fields: {plan: tier}, add: {", "already filled by its from"},
		{"add: {", "constants: {plan: pro}, add: {", "already filled by its from"},

		{"set: write_time", "set: now", "write_time"},
		{"timestamp, set", "date, set", "needs the type timestamp"},
		{"set: write_time", "set: write_time, merge: max", "every write replaces the write time"},
		{"timestamp, nullable: true, merge: min", "timestamp, set: write_time", "already has the write time"},
		{"[hour]", "[hour, written_at]", "never changes"},
		{"[hour]", "[hour]\n    expire: {column: written_at, after: 1d}", "by which rows cannot expire"},
		{"add: {", "add: {written_at: timestamp, ", "already filled by its set"},
	})
}

func TestPagesAboutColumnRulesHaveValidDefinitions(t *testing.T) {
	for _, page := range []string{"ingest/rollups", "ingest/properties", "query/incremental"} {
		text, err := os.ReadFile("../docs/" + page + ".md")
		blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllSubmatch(text, -1)
		if blocks == nil {
			t.Errorf("%s has no definition: %v", page, err)
		}
		for _, block := range blocks {
			if _, err := ParseStoredDefinition(string(block[1])); err != nil {
				t.Errorf("%s: %v", page, err)
			}
		}
	}
}
