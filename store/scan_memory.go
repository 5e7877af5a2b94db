package store

// Estimates the memory of scans over large values.

import (
	"nyala/store/internal/disk"
	"nyala/store/schema"
)

// largeValueCopies is the number of page-sized rows that a scan and its reader hold. A scan reads
// four pages at a time, and holds each as stored, as decoded, as a batch and as a response.
const largeValueCopies = 4 * 4

// LargeValueBytes estimates the memory of a scan of these columns in which each row fills a page.
// It uses the file with the largest average row size. The estimate is far too low for small rows.
func (t *Tablet) LargeValueBytes(columns []schema.Column) (bytes int64) {
	var s Scanner
	if _, err := t.holdAll(&s, 0); err != nil {
		return 0 // the scan fails too
	}
	defer disk.ReleaseAll(s.disks)
	for _, d := range s.disks {
		if size := d.Summary.RowBytes; size < largeRowBytes {
			bytes = max(bytes, size)
		} else if size > bytes {
			bytes = max(bytes, d.RowBytes(columns))
		}
	}
	return largeValueCopies * bytes
}

// largeRowBytes is the row size from which an estimate is worth reading a footer.
const largeRowBytes = 16 << 10
