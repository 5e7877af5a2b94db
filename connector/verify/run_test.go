package verify

import (
	"math"
	"testing"

	"nyala/connector/catalog"
	"nyala/store/batch"
	"nyala/store/schema"
)

// TestRangePlacement has range column values in ranges that exist, that will be created, that were
// rejected, and that were dropped.
func TestRangePlacement(t *testing.T) {
	s := &schema.Schema{Version: 1, Columns: []schema.Column{{ID: 1, Name: "day", Type: schema.Type{Kind: schema.Int64}}}, Key: []int{0},
		Buckets: 1, Range: &schema.Range{Column: 0, Every: 10}}
	table := &catalog.Table{TableSpec: catalog.TableSpec{Name: "events", Schema: s}, Floor: 100, Refused: []int64{130, 150},
		Partitions: []catalog.Partition{{Low: 100, High: 110, Tablets: []catalog.TabletID{5}},
			{Low: 120, High: 130, Tablets: []catalog.TabletID{6}}}}
	r := &Run{o: Options{Table: table}}
	for _, c := range []struct {
		value int64
		want  placement
		low   int64
	}{
		{100, existingRange, 100}, {109, existingRange, 100}, {110, missingRange, 0}, {120, existingRange, 120}, {129, existingRange, 120},
		{105, existingRange, 100},
		{130, rejectedRange, 0}, {159, rejectedRange, 0}, {160, missingRange, 0}, {99, droppedRange, 0}, {-5, droppedRange, 0},
		{math.MaxInt64, rejectedRange, 0}, {math.MinInt64, rejectedRange, 0},
	} {
		rows := batch.NewBuilder(s.Columns, 1)
		rows.Columns[0].AppendInt(c.value)
		b := rows.View()
		p, got := r.rangeOf(&b, 0)
		if got != c.want || c.want == existingRange && p.Low != c.low {
			t.Errorf("value %d: got %d in %+v, want %d in %d", c.value, got, p, c.want, c.low)
		}
	}
}
