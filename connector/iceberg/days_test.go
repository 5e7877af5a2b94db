package iceberg

import (
	"testing"

	"nyala/store/schema"
)

func TestOnlyRangesWithinADayArePartitioned(t *testing.T) {
	const hour = 3_600_000_000
	for _, c := range []struct {
		name       string
		kind       schema.Kind
		every, low int64
		day        int32 // 0 if there is no spec
	}{
		{"t", schema.Timestamp, 24 * hour, 48 * hour, 2},
		{"t", schema.Timestamp, hour, 47 * hour, 1},
		{"t", schema.Timestamp, hour, -hour, -1},
		{"t", schema.Timestamp, hour, -24 * hour, -1},
		{"t", schema.Timestamp, 5 * hour, 45 * hour, 0},
		{"t", schema.Timestamp, 48 * hour, 48 * hour, 0},
		{"t", schema.Date, 1, -3, -3},
		{"t", schema.Date, 7, 14, 0},
		{"t", schema.Int64, 1, 48 * hour, 0},
		{"Nyala_range_day", schema.Date, 1, 3, 0},
	} {
		columns := []schema.Column{{ID: 1, Name: c.name, Type: schema.Type{Kind: c.kind}}}
		if d := DaysOf(&schema.Schema{Columns: columns, Range: &schema.Range{Every: c.every}}); d.Of(c.low) != c.day {
			t.Errorf("%+v: got the day %d", c, d.Of(c.low))
		}
	}
}
