package ordered

// Finds the last few rows of a file that satisfy a condition, such as those of one device.
//
// Files are read only forwards, so a descending scan reads windows of growing size. If each window
// returned its columns, their pages would be decoded several times, and also for rows beyond the limit.

import (
	"io"
	"slices"

	"nyala/store/rowset"
)

const (
	// selectedRowsMax is the greatest limit of such a scan. Each row may put a page of each column
	// into the cache.
	selectedRowsMax = 128
	// firstWindowRows is the size of the first window. A page of a predicate's column has more.
	firstWindowRows = 4096
)

// readLastSelected is readWindow for up to n selected rows of [first, next).
func (f *diskFeed) readLastSelected(first, next, n int, bytes int64) error {
	var numbers []uint32
	for window := firstWindowRows; next > first && len(numbers) < n; next, window = next-window, 4*window {
		earlier, err := f.lastNumbers(max(first, next-window), next, n-len(numbers))
		if err != nil {
			return err
		}
		numbers = append(earlier, numbers...)
	}
	if len(numbers) == 0 {
		return io.EOF
	}

	var rows rowset.Spans
	for _, number := range numbers {
		rows = rows.Add(int(number), int(number)+1)
	}
	scan, err := f.s.reader.ScanRows(f.disk, rows)
	if err == nil {
		f.parts, err = f.lastParts(scan, bytes)
	}
	return err
}

// lastNumbers returns the numbers of up to n selected rows at the end of [first, next).
func (f *diskFeed) lastNumbers(first, next, n int) (numbers []uint32, _ error) {
	scan, err := f.s.reader.ScanFile(f.disk, rowset.ScanOptions{First: first, Next: next, OnlyNumbers: true, CachedDictionaries: true})
	if err != nil {
		return nil, err
	}
	defer scan.Close()

	for {
		b, err := f.s.nextOf(scan)
		if err == io.EOF {
			return numbers, nil
		} else if err != nil {
			return nil, err
		}
		numbers = append(numbers, b.Numbers[max(0, b.Rows-n):]...)
		numbers = slices.Delete(numbers, 0, max(0, len(numbers)-n))
	}
}
