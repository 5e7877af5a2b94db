package where

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"nyala/store/schema"
)

// Each example of the manual binds, and a connector rejects just those that the manual's limits name.
func TestManualsConditionsBind(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/conditions.md")
	if err != nil {
		t.Fatal(err)
	}
	of := func(kind schema.Kind) schema.Column { return schema.Column{Type: schema.Type{Kind: kind}} }
	columns, _ := schema.Numbered([]schema.Column{
		field("tenant", of(schema.Int32)), field("id", of(schema.Int64)), field("total", of(schema.Float64)),
		field("paid", of(schema.Bool)), field("country", of(schema.String)), field("url", of(schema.String)),
		field("event_time", of(schema.Timestamp)), field("tags", schema.ListOf(of(schema.String))),
		field("props", of(schema.JSON)),
	}, 0)
	s := &schema.Schema{Version: 1, Columns: columns}

	examples := regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllStringSubmatch(string(page), -1)
	if rows := strings.Count(string(page), "\n| ") - 1; len(examples) == 0 || len(examples) != rows {
		t.Fatalf("got %d examples in %d rows", len(examples), rows)
	}
	notForConnectors := regexp.MustCompile(` ago'|^\(\w+,|::value`)
	for _, m := range examples {
		if _, err := Bind(m[1], "t", s, time.Now()); err != nil {
			t.Error(err)
		}
		if _, err := BindLasting(m[1], "t", s); (err != nil) != notForConnectors.MatchString(m[1]) {
			t.Errorf("%s in a connector: got %v", m[1], err)
		}
	}
}
