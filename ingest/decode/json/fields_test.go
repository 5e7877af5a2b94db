package json

import (
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

func TestCurrentNamesAcceptAColumnByNameOrField(t *testing.T) {
	s := &schema.Schema{Key: []int{0}, Columns: []schema.Column{{ID: 1, Name: "id", Type: schema.Type{Kind: schema.Int64}}}}
	for i, c := range [][2]string{{"a_b", "a-b"}, {"c_d", "c.d"}, {"e_f", "e-f"}, {"e_f_2", "e_f"}} {
		s.Columns = append(s.Columns,
			schema.Column{ID: schema.ColumnID(i + 2), Name: c[0], Field: c[1], Type: schema.Type{Kind: schema.String}, Nullable: true})
	}
	for _, c := range []struct {
		current      bool
		fields, want string
	}{
		{true, `"a_b":"x","c_d":"y"`, "x,y,,"},
		{true, `"a-b":"x","c":{"d":"y"}`, "x,y,,"},
		{true, `"a-b":"x","a_b":"y"`, "y,,,"},
		{true, `"e-f":"x","e_f":"y"`, ",,x,y"},
		{true, `"e_f":"x","e_f_2":"y"`, "rejected"},
		{false, `"a_b":"x"`, "rejected"},
	} {
		d, err := New(decode.Options{Schema: s, CurrentNames: c.current, RefuseUnknownFields: true})
		if err != nil {
			t.Fatal(err)
		}
		rows, got := batch.NewBuilder(s.Columns, 1), "rejected"
		if _, err := decode.Decode(d, &decode.Record{Value: []byte(`{"id":1,` + c.fields + `}`)}, rows); err == nil {
			var values []string
			for _, column := range rows.View().Columns[1:] {
				values = append(values, string(column.Value(0).Bytes))
			}
			got = strings.Join(values, ",")
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.fields, got, c.want)
		}
	}
}
