package erase

import (
	"testing"
	"time"

	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/where"
)

func TestSearchFindsTheValuesOfACondition(t *testing.T) {
	const id = "topic_id = '0123abcd-0000-0000-0000-00000000abcd'"
	for _, c := range []struct{ where, value, headers, want string }{
		{"offset = 42", `{"user":42,`, "", "found"},
		{"offset = 42", `7,42,9`, "", "found"},
		{"offset = 42", `user-42`, "", "found"},
		{"offset = 42", `142 421 a42f 1.42 42.5 10:42:00`, "", "absent"},
		{"offset = 42", "", `[{"key":"user","value":"NDI="}]`, "found"},
		{"offset = 42 and partition = 7", `7 43`, "", "absent"},
		{"offset = 42 or partition = 7", `7 43`, "", "found"},
		{"offset in (1, 42) and time < 2026-01-01", `42`, "", "found"},
		{"topic = 'ann'", `joanna`, "", "absent"},
		{"topic = 'ann'", "\x00\x06annX", "", "found"},
		{"topic = 'zoë/😀@x.io'", `Xzo\u00eb\/\ud83d\ude00@x.ioX`, "", "found"},
		{id, `0123ABCD00000000000000000000ABCD`, "", "found"},
		{"offset > 42", `42`, "", "no search"},
		{"offset != 42", `42`, "", "no search"},
		{"topic = ''", `42`, "", "no search"},
		{"partition = 7 and topic like 'a%'", `7`, "", "no search"},
		{"offset = 42 or time < 2026-01-01", `42`, "", "no search"},
	} {
		condition, err := where.Bind(c.where, "letters", letterSchema, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		got := "no search"
		if s := where.OnValues(condition, letterSchema, searchValue); s != nil {
			got = map[bool]string{true: "found", false: "absent"}[s(recordOf([]byte(c.headers), []byte(c.value)))]
		}
		if got != c.want {
			t.Errorf("%s in %q: got %s, want %s", c.where, c.value, got, c.want)
		}
	}
}

// A replayed row may have the value in a field that was dropped and added again.
func TestReplayedRowPredatesAFieldOfTheSameName(t *testing.T) {
	text := func(name string) schema.Column {
		return schema.Column{Name: name, Type: schema.Type{Kind: schema.String}}
	}
	columns, _ := schema.Numbered([]schema.Column{text("id"), schema.StructOf(text("zip"), text("street"))}, 0)
	columns[1].Name = "home"
	s := (&schema.Schema{Version: 1, Columns: columns, Key: []int{0}}).Next()
	s.DropField(&s.Columns[1], 1)
	s.AddField(&s.Columns[1], text("street"))
	plan, err := query.Bind("t", s, query.Request{Where: []string{"home.street = x"}})
	if err != nil {
		t.Fatal(err)
	}
	of, rows := &selection{requested: plan}, batch.NewBuilder(columns, 0).View()
	for version, want := range map[uint32]bool{1: false, 2: true} {
		if _, known := replayMatches(of, batch.AppendRows(nil, &rows, batch.Header{SchemaVersion: version})); known != want {
			t.Errorf("a row of version %d: got known %v", version, known)
		}
	}
}
