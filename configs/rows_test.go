package configs

import (
	"fmt"
	"strings"
	"testing"
)

func TestRowsErrorsSayWhatWorks(t *testing.T) {
	const file = smallest + `
kafka: {brokers: [b:1]}
tables: [{name: t, columns: [{name: a, type: int64}, {name: b, type: json, nullable: true}], primary_key: [a]}]
connectors: [{name: k, topics: [x], table: t, %s}]
`
	for settings, want := range map[string]string{
		`rows: data, fields: {b: $.db}, drop_fields: [$.db.ip], add: {a: index}`: "",
		`rows: ".", format: csv, csv: {quotes: false}`:                           "",
		`rows: "$.data[*]"`:       `write "data"`,
		`rows: $`:                 `write "."`,
		`rows: data, format: csv`: `write "."`,
		`format: protobuf, length_prefixed: true`:                                        "have no length",
		`rows: ".", format: protobuf, schema: "message M {}"`:                            "name a repeated field",
		`rows: data, format: debezium-json`:                                              "does not accept rows",
		`rows: data, add: {a: offset}`:                                                   "the same primary key",
		`rows: data, fields: {a: $.id}`:                                                  "the same primary key",
		`rows: data, fields: {b: $.data.x}`:                                              `write "x"`,
		`rows: data, fields: {b: data.x}`:                                                `write "x"`,
		`rows: data, drop_fields: [data.b]`:                                              `write "b"`,
		`rows: ".", fields: {b: $.db}`:                                                   "a path has no prefix",
		`rows: "x[].y[].z", fields: {b: "$.x[].y[].f"}, drop_fields: ["$.x[].y[].f.ip"]`: "",
		`rows: "x[*].y[*]"`:                                                              `write "x[].y"`,
		`rows: "[].y"`:                                                                   "a field name before each []",
		`rows: "x[].y", fields: {b: "$.x.f"}`:                                            "does not cross the same arrays",
		`rows: "x[].y", fields: {b: "$.x[].o[].f"}`:                                      "does not cross the same arrays",
		`rows: "x[].y", fields: {b: "$.x"}`:                                              "contains the rows",
		`rows: "x[].y", fields: {b: "$.x[].y[].f"}`:                                      `write "f"`,
		`rows: "x[].y", fields: {b: "x[].f"}`:                                            `write "$.x[].f"`,
		`rows: "x[].y", drop_fields: ["x[].f"]`:                                          `write "$.x[].f"`,
		`add: {a: index}`:                                                                "rows is not set",
	} {
		got := ""
		c, err := Parse("nyala.yaml", fmt.Appendf(nil, file, settings), nil, nil, Doubts(func(f Fault) { got += fmt.Sprint(f) }))
		if err == nil && c.Connectors[0].Rows == "" {
			t.Errorf("%s: rows is not set", settings)
		} else if err != nil {
			got += err.Error()
		}
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", settings, got, want)
		}
	}
}
