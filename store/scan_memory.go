package store

// The memory of scans whose values are large.

import "nyala/store/schema"

// largeValueCopies is how often a scan and its reader hold a row that fills a page: a scan reads
// four pages at a time, and has them as stored, as decoded, as a batch and as an answer.
const largeValueCopies = 4 * 4

// LargeValueBytes estimates the memory of a scan of these columns in which each row fills a page. It
// goes by the file with the largest rows, on average. For small rows it is far too low.
func (t *Tablet) LargeValueBytes(columns []schema.Column) (bytes int64) {
	for _, d := range t.diskRowSets() {
		bytes = max(bytes, d.RowBytes(columns))
	}
	return largeValueCopies * bytes
}
