package rowset

// The bytes of a file that a scan needs.

import (
	"slices"

	"nyala/store/schema"
)

// StoredBytes returns the size of the dictionaries and pages that hold some rows of these columns, and of
// those that a filter tests. A page counts once for each interval in it. It performs no I/O.
func (r *RowSet) StoredBytes(columns []schema.Column, where *Filter, rows Spans) (bytes int64) {
	file := r.parquet
	var leaves []int
	for _, leaf := range file.leavesOf(slices.Concat(columns, where.columns)) {
		leaves = append(leaves, leaf.first)
	}
	slices.Sort(leaves)
	leaves = slices.Compact(leaves)

	for i := range file.groups {
		group := &file.groups[i]
		for _, part := range intersect(rows, Spans{{first: group.first, next: group.first + group.rows}}) {
			group.eachExtent(leaves, part.first, part.next, func(_, n int64) { bytes += n })
		}
	}
	return min(bytes, file.size)
}
