package disk

// Lists the dead rows of a DiskRowSet, for readers outside the store.

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// DeletedIn returns the ascending rows that were deleted in (after, upTo]. It does not read the runs of
// other times.
func (d *RowSet) DeletedIn(after, upTo Timestamp) (rows []uint32, err error) {
	add := func(row uint32, t Timestamp) {
		if after < t && t <= upTo {
			rows = append(rows, row)
		}
	}
	for i, run := range d.Runs {
		if run.Latest <= after || run.Earliest > upTo {
			continue
		}
		for chunk := range d.chunks() {
			err = cmp.Or(err, d.eachStored(i, chunk, add))
		}
	}
	d.Recent.Between(0, uint64(d.Rows), after, upTo, add)
	slices.Sort(rows)
	if d.Recent.TruncatedAt() != 0 { // which also covers rows that were dead already
		dead := d.DeadAt(after)
		rows = slices.DeleteFunc(rows, dead.Has)
		err = cmp.Or(err, dead.Err)
	}
	return slices.Compact(rows), err
}

// AppendDead appends the rows that were dead at a time, in any order. After a truncation, it repeats
// the rows of the runs.
func (d *RowSet) AppendDead(rows []uint32, at Timestamp) ([]uint32, error) {
	dead := d.DeadAt(at)
	for chunk := range d.chunks() {
		dead.stored(chunk).each(chunk*chunkRows, func(row uint32) { rows = append(rows, row) })
	}
	d.Recent.Each(uint32(d.Rows), at, func(row uint32, _ Timestamp) { rows = append(rows, row) })
	return rows, dead.Err
}

// DeadRuns returns store.StoredRowSet.Dead as of a time, and the number of those rows.
func (d *RowSet) DeadRuns(at Timestamp) (runs []byte, count int64, _ error) {
	if !d.AnyDeadBy(at) {
		return nil, 0, nil
	}
	dead := d.DeadAt(at)
	end := uint64(0)
	for row := uint64(0); row < d.Rows; row++ {
		first := row
		for row < d.Rows && dead.Has(uint32(row)) {
			row++
		}
		if row > first {
			runs = binary.AppendUvarint(binary.AppendUvarint(runs, first-end), row-first)
			count += int64(row - first)
			end = row
		}
	}
	return runs, count, dead.Err
}
