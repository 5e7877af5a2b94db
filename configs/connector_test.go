package configs

import (
	"fmt"
	"strings"
	"testing"
)

func TestAddedTimeCopiesAField(t *testing.T) {
	const file = smallest + `
kafka: {brokers: [k:1]}
tables:
- name: t
  columns: [{name: at, type: timestamp}, {name: 时间, type: timestamp, nullable: true}, {name: id, type: int64}]
  primary_key: [at, id]
connectors: [{name: c, topics: [t], table: t, add: {%s}}]
`
	for add, want := range map[string]string{
		"at: time.时间":                "<nil>",
		"at: time.sent":              `has no column "sent"`,
		"at: time.id":                "needs a timestamp column that reads a field",
		"at: time.时间, 时间: timestamp": "needs a timestamp column that reads a field",
		"id: time.时间":                "needs timestamp",
	} {
		if _, err := Parse("nyala.yaml", fmt.Appendf(nil, file, add), nil, nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", add, err, want)
		}
	}
}
