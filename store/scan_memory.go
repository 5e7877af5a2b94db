package store

// Estimates the memory of scans over large values.

import "nyala/store/schema"

// largeValueCopies is the number of page-sized rows that a scan and its reader hold. A scan reads
// four pages at a time, and holds each as stored, as decoded, as a batch and as a response.
const largeValueCopies = 4 * 4

// LargeValueBytes estimates the memory of a scan of these columns in which each row fills a page.
// It uses the file with the largest average row size. The estimate is far too low for small rows.
func (t *Tablet) LargeValueBytes(columns []schema.Column) (bytes int64) {
	for _, d := range t.diskRowSets() {
		bytes = max(bytes, d.RowBytes(columns))
	}
	return largeValueCopies * bytes
}
