package rowset

// Reads the selected rows of a scan, in batches of a bounded size.

import (
	"fmt"

	"nyala/store/batch"
	"nyala/store/schema"
)

// A batch aims for these decoded sizes, judging by the one before it, and ends at twice as much. Pages
// and means are not a bound: a dictionary id expands to kilobytes, and a few rows may be very large.
const (
	batchBytes       = 4 << 20
	batchColumnBytes = 256 << 10
)

// read builds a ScanBatch from the first of the rows with these numbers, and leaves the others pending.
func (s *Scan) read(numbers []uint32, until int) (_ *ScanBatch, err error) {
	n := min(len(numbers), s.fitting)
	columns := make([]batch.Column, len(s.options.Columns))
	rows := make([]uint32, n)
	total, largest := 1, 1
	s.findFilled(numbers[:n])
	for i := range columns {
		limit := min(2*batchColumnBytes, max(2*batchBytes-total, dictValueMax))
		if columns[i], err = s.readColumn(i, numbers[:n], rows, until, limit); err != nil {
			return nil, err
		}
		n = columns[i].Rows
		total += columns[i].Size()
	}
	total = 1
	for i := range columns {
		if columns[i].Rows > n { // a later column has ended the batch
			if columns[i], err = s.readColumn(i, numbers[:n], rows, until, pageSizeMax); err != nil {
				return nil, err
			}
		}
		total += columns[i].Size()
		largest = max(largest, columns[i].Size())
	}
	fitting := min(int64(n)*batchBytes/int64(total), int64(n)*batchColumnBytes/int64(largest), scanBatchRows)
	s.fitting = max(1, min(int(fitting), 2*s.fitting))
	s.pending = numbers[n:]
	s.until = until
	return &ScanBatch{Batch: batch.Batch{Rows: n, Columns: columns}, Numbers: numbers[:n:n]}, nil
}

// readColumn reads column i of the result. It stops once values of variable length reach limit bytes.
// rows is scratch space.
func (s *Scan) readColumn(i int, numbers, rows []uint32, until, limit int) (out batch.Column, err error) {
	column := &s.options.Columns[i]
	switch own, a := s.file.column(column.ID), s.assemblers[len(s.ids)+i]; {
	case own == nil:
		n := len(numbers)
		if v := column.Initial(); v != nil {
			n = min(n, 1+limit/max(1, len(v.Bytes)))
		}
		return constantColumn(column, n), nil
	case !column.Had(own.Type):
		err = fmt.Errorf("rowset: %s: column %s: got a scan for type %s, want %s", s.file.name, column.Name, column.Type, own.Type)
	case a != nil:
		out, err = a.column(numbers, until, limit)
	default:
		out, err = s.readFlat(s.buffers.byLeaf[own.first], numbers, rows, until, limit)
	}
	if err != nil || out.Type == column.Type {
		return out, err
	}
	return *widened(new(out), column), nil
}

// readFlat is readColumn for a column that is not nested.
func (s *Scan) readFlat(c *cursor, numbers, rows []uint32, until, limit int) (batch.Column, error) {
	base := s.file.groups[s.group].first
	variable := c.leaf().Type.Layout() == schema.Bytes
	out := newColumnOut(c.leaf().Column, len(numbers))

	// A column that is known to be null in all these rows needs no page.
	if s.knowsNull(c.position) {
		out.appendNulls(len(numbers), len(numbers))
		return out.view(), nil
	}

	// Each round takes the rows [i, k), which are in one page.
	for i := 0; i < len(numbers) && (!variable || len(out.values) < limit); {
		page, err := c.sparsePage(c.chunk.find(int(numbers[i])-base), until-base)
		if err != nil {
			return batch.Column{}, err
		}
		start, end := base+page.first, base+page.first+page.rows
		endMax := len(numbers)

		// A page of ids does not bound the size of its values, so the round takes only as many rows
		// as reach the limit if each has the longest possible value.
		if variable && page.ids != nil {
			endMax = min(endMax, i+1+(limit-len(out.values))/min(dictValueMax, len(c.dict.Values)+1))
		}
		k := i
		for ; k < endMax && int(numbers[k]) < end; k++ {
			rows[k] = numbers[k] - uint32(start)
		}

		// For a few rows, finding each value costs less than giving all nulls a slot.
		if page.present != nil && k-i <= sparseRowsMax {
			out.takeSparse(page, c.dict, rows[i:k], len(numbers))
		} else {
			c.spread()
			out.take(page, c.dict, rows[i:k], len(numbers))
		}
		i = k
	}
	return out.view(), nil
}
