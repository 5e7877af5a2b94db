package erase

import (
	"testing"

	"nyala/connector/control"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/schema"
	"nyala/store/where"
)

func TestProbeReadsOnlyTheMappedField(t *testing.T) {
	number := schema.Type{Kind: schema.Int64}
	table := &schema.Schema{Version: 1, Key: []int{0}, Buckets: 1, Columns: []schema.Column{
		{ID: 1, Name: "id", Type: number}, {ID: 2, Name: "user", Type: number}, {ID: 3, Name: "ms", Type: number},
	}}
	const debezium = `"format":"debezium-json","write":"changes","rules":3,"edition":2`
	for _, c := range []struct{ settings, where, key, value, want string }{
		{``, "user = 42", "", `{"id":"bad","user":42}`, "matches"},
		{``, "user = 42", "", `{"id":"bad","user":7,"ms":42}`, "differs"},
		{``, "user > 40", "", `{"user":42}`, "matches"},
		{``, "user = 42", "", `{"id":1,"ms":42}`, "unknown"},
		{``, "user = 42", "", `{"ms":42,`, "unknown"},
		{`"fields":{"user":"by.id"}`, "user = 42", "", `{"user":7,"by":{"id":42}}`, "matches"},
		{`"fields":{"user":"by.id"}`, "user = 42", "", `{"user":42,"by":{"id":7}}`, "differs"},
		{`"add":{"user":"key"},"rules":3`, "user = 42", "42", `{"id":"bad"}`, "matches"},
		{`"where":"ms = 1","rules":2`, "user = 42", "", `{"user":42,"ms":2}`, "matches"},
		{`"rows":".","rules":3`, "user = 42", "", `[{"user":"bad"},{"user":42}]`, "matches"},
		{`"rows":".","rules":3`, "user = 42", "", `[{"user":"bad"},{"user":7}]`, "unknown"},
		{`"rows":".","rules":3`, "user = 42", "", `[{"user":6,"ms":42},{"user":7}]`, "differs"},
		{`"rows":".","rules":3,"add":{"user":"key"}`, "user = 42", "42", `[{},{}]`, "matches"},
		{`"format":"csv","rules":2`, "user = 42", "", `bad,42,7`, "matches"},
		{`"format":"csv","rules":2`, "user = 42", "", `bad,7,42`, "differs"},
		{`"write":"changes"`, "id = 42", "42", "", "matches"},
		{`"write":"changes"`, "user = 0", "42", "", "unknown"},
		{debezium, "user = 42", "", `{"op":"u","before":{"id":2},"after":{"id":1,"user":42,"ms":"bad"},"source":{}}`, "matches"},
		{debezium, "user = 42", "", `{"op":"c","after":{"id":1,"user":7,"ms":42},"source":{}}`, "differs"},
		{debezium, "user = 42", "", `{"op":"d","before":{"id":1,"user":42},"source":{}}`, "unknown"},
	} {
		settings, err := control.ParseSettings("{" + c.settings + "}")
		if err != nil {
			t.Fatal(err)
		}
		p := &ingest.Probe{Versions: &ingest.SettingsVersions{Each: []ingest.SettingsVersion{{Settings: settings, Schema: table}}}}
		if p.Condition, err = where.BindLasting(c.where, "t", table); err != nil {
			t.Fatal(err)
		}
		l := &ingest.DeadLetter{Key: []byte(c.key)}
		if c.value != "" {
			l.Value = []byte(c.value)
		}
		matches, known, err := p.Match(t.Context(), offsets.Source{}, l)
		got := map[[2]bool]string{{true, true}: "matches", {false, true}: "differs", {}: "unknown"}[[2]bool{matches, known}]
		if got != c.want || err != nil {
			t.Errorf("%+v: got %s, %v", c, got, err)
		}
	}
}
