package ingest

// An update that changes the primary key: one record with two rows.
//
// The second row deletes the former key. Both rows have the record's offset. If they belong to
// different tablets, each ledger accepts its row once. In the same tablet they must share an entry,
// because the first would advance the ledger past the offset. A chunk's rows for one tablet are
// never split.
//
// The record's verdict is that of its first row. If the former key's range was dropped or rejected,
// there is nothing to delete, which counts as neither late nor a dead letter.

import (
	"slices"

	"nyala/store/batch"
)

// formerRows holds the indexes of the rows that delete former keys, in ascending order.
type formerRows []uint32

func (f formerRows) has(row uint32) bool {
	_, found := slices.BinarySearch(f, row)
	return found
}

// without removes the former rows from the rows that have no tablet.
func (f formerRows) without(rows unplaced) unplaced {
	return unplaced{rejected: slices.DeleteFunc(rows.rejected, f.has), late: slices.DeleteFunc(rows.late, f.has)}
}

// addFormer marks the last appended row as the delete of a former key.
func (d *decoded) addFormer(offset int64, record int32) {
	d.formers = append(d.formers, uint32(len(d.offsets)))
	d.offsets = append(d.offsets, offset)
	d.records = append(d.records, record)
	d.addOp(batch.Delete)
}
