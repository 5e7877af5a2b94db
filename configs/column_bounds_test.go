package configs

import (
	"fmt"
	"strings"
	"testing"
)

func TestDefaultBounds(t *testing.T) {
	const ordered = "}, {name: v, type: string, nullable: true, merge: last, by: at"
	for _, c := range []struct{ column, table, want string }{
		{"", "", "none none"},
		{"", "version_column: at", "none 7d"},
		{", future: none", "version_column: at", "none none"},
		{", merge: max", "", "none 3650d"},
		{", merge: max" + ordered, "", "none 7d"},
		{", merge: min", "", "18250d 3650d"},
		{", merge: min, future: 1d", "", "18250d none"},
		{", round: 1h", "", "none 3650d"},
		{", merge: max", "expire: {column: at, after: 1d}", "none none"},
		{"", "version_column: at, expire: {column: at, after: 1d}", "none 7d"},
		{"", "version_column: at, expire: {column: at, after: 1d, future: 30d}", "none none"},
		{"", "version_column: at, expire: {column: at, after: 1s}", "none none"},
	} {
		text := fmt.Sprintf("tables: [{name: t, columns: [{name: id, type: int64}, {name: at, type: timestamp%s}], primary_key: [id], %s}]",
			c.column, c.table)
		d, err := ParseStoredDefinition(text)
		if err != nil {
			t.Fatal(err)
		}
		past, future := d.Tables[0].DefaultBounds(d.Tables[0].Columns[1])
		if got := formatBound(past) + " " + formatBound(future); got != c.want {
			t.Errorf("%s: got %s, want %s", text, got, c.want)
		}
	}
}

func TestBoundsNeedATimeFromTheWriter(t *testing.T) {
	for column, want := range map[string]string{"int64": "want a timestamp or a date", "timestamp, set: write_time": "always the present"} {
		_, err := ParseStoredDefinition(
			"tables: [{name: t, columns: [{name: id, type: int64}, {name: at, future: 1d, type: " + column + "}], primary_key: [id]}]")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", column, err, want)
		}
	}
}
