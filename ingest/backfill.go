package ingest

// Creating all ranges of a chunk at once, if its rows are scattered over many.

import (
	"context"
	"maps"
	"slices"

	"nyala/store/batch"
)

// BulkRouter is a Router that can create many ranges concurrently.
type BulkRouter interface {
	// EnsureRanges creates as many of the values' ranges as it can without waiting. It reports no
	// error, because EnsureRange is called afterwards for each range that is still missing.
	EnsureRanges(ctx context.Context, table string, values []int64)
}

// scatteredRanges is the number of ranges from which a chunk counts as scattered. A backlog in time
// order needs one range after another, and can wait until older ones sleep. A scattered chunk gains
// nothing from that wait, because its rows wake all of its ranges again.
const scatteredRanges = 16

// ensureScattered creates the missing ranges of a scattered chunk, and reports whether there were
// many. column is its range column.
func ensureScattered(ctx context.Context, r Router, table string, l *Layout, column *batch.Column) (many bool) {
	bulk, ok := r.(BulkRouter)
	if !ok {
		return false
	}
	ranges := map[int64]int64{} // a value of each range, by its lower bound
	for i := range column.Rows {
		if v := column.Int(i); v >= l.Floor {
			ranges[l.Schema.Range.RangeOf(v)] = v
		}
	}
	if len(ranges) < scatteredRanges {
		return false
	}
	maps.DeleteFunc(ranges, func(_, v int64) bool { return l.find(v) >= 0 })
	bulk.EnsureRanges(ctx, table, slices.Sorted(maps.Values(ranges)))
	return len(ranges) >= scatteredRanges
}
