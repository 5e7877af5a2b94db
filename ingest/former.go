package ingest

// An update that changes the primary key: one record with two rows.
//
// The second row deletes the former key. Both have the record's offset. In different tablets, each
// ledger takes its row once. In one tablet they must be in one entry, because the ledger passes the
// offset with the first. The rows of a chunk for one tablet are never split.
//
// The record's verdict is that of its first row. If the former key's range is gone or was rejected,
// there is nothing to delete, and that is neither late nor a dead letter.

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/store/batch"
)

// convertFormer appends the deletion of the former key if the record has one, and reports whether it
// did. why is what convert has just returned for r. A new row that is left out still replaces the old.
func (d *converter) convertFormer(r *kgo.Record, why *refusal, rows *batch.Builder) bool {
	if !d.row.Event.Moved || why != nil && why != &noRow {
		return false
	}
	d.row.Event.Former = true
	_, err := d.decode(r, rows)
	d.row.Event.Former = false
	return err == nil
}

// formerRows are the positions of the rows that delete former keys, in ascending order.
type formerRows []uint32

func (f formerRows) has(row uint32) bool {
	_, found := slices.BinarySearch(f, row)
	return found
}

// without removes them from the rows that have no tablet.
func (f formerRows) without(rows unplaced) unplaced {
	return unplaced{refused: slices.DeleteFunc(rows.refused, f.has), late: slices.DeleteFunc(rows.late, f.has)}
}

// addFormer notes the row that was just appended as the deletion of a former key.
func (d *decoded) addFormer(offset int64, record int32) {
	d.formers = append(d.formers, uint32(len(d.offsets)))
	d.offsets, d.records = append(d.offsets, offset), append(d.records, record)
	d.addOp(batch.Delete)
}
