package configs

import (
	"fmt"
	"strings"
	"testing"
)

const envelopeFile = smallest + `
kafka: {brokers: [b:1]}
tables: [{name: t, columns: [{name: a, type: int64}, {name: b, type: string, nullable: true}], primary_key: [a]}]
connectors: [{name: k, topics: [x], table: t, %s}]
`

const ownEnvelope = `envelope: {like: dms, op: m.op, row: ".", before: old, key: k, types: kinds, table: [m.db, m.t], only: a.b, upsert: [c, 1], ` +
	`merge: [u], delete: [true], truncate: [t], skip: [h]}`

func TestEnvelopeErrorsSayWhatWorks(t *testing.T) {
	for settings, want := range map[string]string{
		ownEnvelope: "",
		`envelope: canal, fields: {b: $.table}, on_truncate: skip`: "",
		`envelope: {op: o, row: r, upsert: [c]}`:                   "",
		`envelope: {like: dms, merge: [update]}`:                   "",
		`envelope: mongodb, write: insert, add: {a: offset}`:       "",
		`envelope: mongodb, add: {a: offset}`:                      "no update or delete could find its row",
		`envelope: canel`:                                          "canal",
		`envelope: [canal]`:                                        "a name such as canal, or a mapping",
		`envelope: {}`:                                             "needs op, row",
		`envelope: {op: o, row: r}`:                                "needs op, row",
		`envelope: {op: o, row: r, upsert: [c], only: t}`:          "only needs table",
		`envelope: {op: o, row: r, upsert: [c], skip: [c]}`:        "in two lists",
		`envelope: {like: canal, rows: data}`:                      "row",
		`envelope: canal, rows: data`:                              "remove rows",
		`envelope: canal, write: upsert`:                           "an envelope has updates and deletes",
		`envelope: canal, write: merge`:                            "an envelope has updates and deletes",
		`envelope: canal, edition: 1`:                              "there are no editions",
		`envelope: canal, format: csv`:                             "does not accept envelope",
		`envelope: canal, key_format: text`:                        "has no effect",
		`envelope: canal, write: insert, on_truncate: skip`:        "has no effect",
		`on_truncate: skip`:                                        "does not accept on_truncate",
	} {
		c, err := Parse("f", fmt.Appendf(nil, envelopeFile, settings), nil, nil)
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", settings, err, want)
		} else if err == nil {
			stored, err := ParseStoredDefinition(c.StoredDefinition())
			if err != nil || fmt.Sprint(stored.Connectors[0]) != fmt.Sprint(c.Connectors[0]) {
				t.Errorf("%s: got %v from\n%s", settings, err, c.StoredDefinition())
			}
		}
	}
}
