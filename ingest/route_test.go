package ingest

import (
	"math"
	"reflect"
	"testing"

	"nyala/store/schema"
)

// Records below a version's first offset keep the old columns, whatever the layout has dropped.
func TestRowsOfAnOlderSchemaKeepTheirTablets(t *testing.T) {
	number := schema.Type{Kind: schema.Int64}
	old := &schema.Schema{Version: 1, Key: []int{1}, Hash: []int{1}, Buckets: 2, Range: &schema.Range{Column: 1, Every: 10},
		Columns: []schema.Column{{ID: 1, Name: "spare", Type: number}, {ID: 2, Name: "id", Type: number}}}
	next := old.Next()
	next.Drop(0)
	route := func(layout *schema.Schema) []slot {
		c := &chunk{decoded: newDecoded(old, 20), schema: old}
		for id := range int64(20) {
			c.rows.Columns[0].AppendInt(0)
			c.rows.Columns[1].AppendInt(id)
		}
		c.view = c.rows.View()
		ranges := []RangeTablets{{Low: 0, High: 10, Tablets: []uint64{1, 2}}, {Low: 10, High: 20, Tablets: []uint64{3, 4}}}
		l := &Layout{Schema: layout, Floor: math.MinInt64, Ranges: ranges}
		if _, err := c.route(t.Context(), nil, "events", l); err != nil {
			t.Fatal(err)
		}
		return c.slots
	}
	if got, want := route(next), route(old); !reflect.DeepEqual(got, want) {
		t.Errorf("got the tablets %v, want %v", got, want)
	}
}
