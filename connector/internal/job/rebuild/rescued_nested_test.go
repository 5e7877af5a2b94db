package rebuild

import (
	"fmt"
	"strings"
	"testing"

	"nyala/connector/control"
	"nyala/ingest/decode"
)

func TestRescuedValuesMoveIntoNestedColumns(t *testing.T) {
	const definition = `
tables:
- name: t
  primary_key: [id]
  columns:
  - {name: id, type: int64}
  - {name: items, type: list<struct>, nullable: true, fields: [{name: n, type: %s}%s]}
  - {name: x, type: json, nullable: true}
connectors: [{name: c, topics: [t], table: t, rescue: x}]`
	p, err := planOf(fmt.Sprintf(definition, "int32", ""), fmt.Sprintf(definition, "float64", ", {name: sku, type: string}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	p.mapColumns()
	before, err := control.ParseSettings(p.Before["c"])
	before.Schema = p.Table.Schema
	if err != nil {
		t.Fatal(err)
	}
	for items, want := range map[string]string{
		`[{"n":1},{"n":2,"sku":"a","more":3}]`: `[{"n":1,"sku":null},{"n":2,"sku":"a"}] {"items[1].more":3}`,
		`[{"n":0.5,"sku":"a","more":3}]`:       `[{"n":0.5,"sku":"a"}] {"items[0].more":3}`,
		`[{"n":1,"sku":{}}]`:                   `[{"n":1,"sku":null}] {"items[0].sku":{}}`,
	} {
		old, err := try(t.Context(), before, nil, []decode.Record{{Value: []byte(`{"id":1,"items":` + items + "}")}})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		moved := oldRow{newConverter(before.Schema, p.Command), &old.Rows, 0}.moveRescued()
		for _, column := range []int{1, 2} {
			v, ok := moved[column]
			if !ok {
				v = old.Rows.Columns[column].Value(0)
			}
			got = append(got, string(p.Command.Spec.Schema.Columns[column].AppendJSON(nil, v)))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %s, want %s", items, got, want)
		}
	}
}
