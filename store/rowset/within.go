package rowset

// What a reader needs to treat blocks of rows separately: which lie within bounds, and batches that end with them.

import (
	"slices"
	"sort"

	"nyala/store/schema"
)

// Within returns rows whose values of an integer column are certainly in [low, high], and not null.
// It judges by the bounds of chunks and pages, so it may omit some.
func (r *RowSet) Within(column *schema.Column, low, high int64) (rows Spans, _ error) {
	file := r.parquet
	own := file.column(column.ID)
	if own == nil || own.Type != column.Type || !own.Type.Integral() {
		return nil, nil
	}
	isWithin := func(least, greatest []byte) bool {
		return low <= plainOrdinal(own.Type, least) && plainOrdinal(own.Type, greatest) <= high
	}

	for i := range file.groups {
		// The bounds of the chunk come first, because they need no column index.
		group := &file.groups[i]
		chunk, err := file.chunk(group, own.first, forRead)
		if err != nil {
			return nil, err
		}
		if least, greatest, ok := chunk.chunkBounds(own); ok && chunk.meta.Statistics.NullCount == 0 && isWithin(least, greatest) {
			rows = rows.Add(group.first, group.first+group.rows)
			continue
		}

		index, err := file.columnIndex(chunk, own)
		if err != nil {
			return nil, err
		}
		for page := 0; index != nil && page < len(chunk.pages); page++ {
			if index.NullCounts[page] == 0 && !index.NullPages[page] && isWithin(index.MinValues[page], index.MaxValues[page]) {
				first, next := chunk.rowsOf(page, group.rows)
				rows = rows.Add(group.first+first, group.first+next)
			}
		}
	}
	return rows, nil
}

// Covers reports whether s has all of the rows [first, next).
func (s Spans) Covers(first, next int) bool {
	i := sort.Search(len(s), func(i int) bool { return s[i].next > first })
	return i < len(s) && s[i].first <= first && next <= s[i].next
}

// Intersect returns the rows that are in both s and other.
func (s Spans) Intersect(other Spans) Spans { return intersect(s, other) }

// SplitEvery makes each batch lie within one block of this many rows. It must precede the first
// batch, and ScanOptions.Only must have at most one interval.
func (s *Scan) SplitEvery(blockRows int) {
	var todo []interval
	for _, rows := range s.todo {
		for first := rows.first; first < rows.next; {
			next := min(rows.next, (first/blockRows+1)*blockRows)
			todo = append(todo, interval{first: first, next: next})
			first = next
		}
	}
	s.todo = todo
}

// StopAt leaves out the blocks of SplitEvery from this row on. The scan must not have reached it.
func (s *Scan) StopAt(row int) {
	s.todo = slices.DeleteFunc(s.todo, func(rows interval) bool { return rows.first >= row })
}
