package ingest

import (
	"testing"

	"nyala/store/schema"
)

func TestFormsOfARecordKeyThatIsInThePrimaryKey(t *testing.T) {
	s := &schema.Schema{Key: []int{0, 1}, Columns: []schema.Column{
		{ID: 1, Name: "id", Type: schema.Type{Kind: schema.Int64}},
		{ID: 2, Name: "user", Type: schema.Type{Kind: schema.String}},
	}}
	c := &chunk{decoded: newDecoded(s, 1), schema: s}
	c.rows.Columns[0].AppendInt(42)
	c.rows.Columns[1].AppendBytes([]byte("ann"))
	c.seal()
	for key, want := range map[string]bool{
		`42`: true, `"42"`: true, `{"id": 42}`: true, "\x00\x00\x00\x2a": true, `ann`: true, `{"user":"ann"}`: true,
		``: false, `{`: false, `-`: false, `-42`: false, `421`: false, `anna`: false, `{"id":42,"event":7}`: false,
	} {
		if got := c.isKeyedBy([]byte(key), 0); got != want {
			t.Errorf("%q: got %t, want %t", key, got, want)
		}
	}
}
