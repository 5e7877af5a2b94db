package verify

// Tables with cell versions: each cell is judged like a row of a table with a version column.

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"nyala/connector/api"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// cellColumns returns the positions of the columns that are cells.
func cellColumns(s *schema.Schema) (positions []int) {
	for i := range s.Columns {
		if s.Columns[i].Cell != "" {
			positions = append(positions, i)
		}
	}
	return positions
}

// cellWrite returns the cells that a row of b writes and deletes, with their versions.
func cellWrite(s *schema.Schema, b *batch.Batch, row int, op batch.Op) batch.CellVersions {
	return batch.CellWrite(s, b, row, op, b.Columns[s.VersionColumn()].Value(row).Int)
}

// cellVersion returns the digest's version for a write of a cell. It is even, and a delete up to the same
// version has the next odd number, so that the delete wins in any order. Negative versions are not
// told apart.
func cellVersion(v int64) batch.Version { return 2 * batch.Version(min(max(v, 0), math.MaxInt64-1)+1) }

// addCells adds a digest for each cell that a stored row has, or that a record writes or deletes. d is the
// digest of the complete row or record.
func (r *Run) addCells(d digest, b *batch.Batch, row int) error {
	s := r.o.Table.Schema
	write := cellWrite(s, b, row, d.op)
	deletesAllVersions := d.op == batch.Delete && d.version == batch.NoVersion

	// countRecord has taken the record for a write, but it only deletes cells.
	if d.counted && len(write.Cells) == 0 {
		r.result.Outcomes.Superseded--
		r.result.Outcomes.Deletes++
	}

	// A record has one outcome, however many cells it writes. So its first value stands for it in
	// countWinner, and the digests after that one are not counted.
	counted := d.counted
	for i, column := range r.o.Kept {
		cell := s.Columns[column].Cell
		writtenAt, isWritten := write.Cells[cell]
		deletedUpTo, isDeleted := write.DeletedUpTo(cell)

		part := d
		part.part = uint16(i + 1)
		part.row = r.parts[i][row]
		part.counted = counted
		switch {
		case deletesAllVersions:
			part.op = batch.Delete
		case isWritten && !b.Columns[column].IsNull(row):
			part.op = batch.Upsert
			part.version = cellVersion(writtenAt)
			part.open = d.open || r.expiry.mayKeep(s.Columns[column].ID)
			counted = false
		case d.kind != recordKind: // a stored row has digests only for its values
			continue
		case isWritten: // null removes the value, but a later write of the same version replaces it
			part.op = batch.Delete
			part.version = cellVersion(writtenAt)
		case isDeleted:
			part.op = batch.Delete
			part.version = cellVersion(deletedUpTo) + 1
		default: // the record leaves the cell as it is
			continue
		}

		if err := r.buckets.add(&part); err != nil {
			return err
		}
	}
	return nil
}

// opOf returns the operation of a row, which is batch.Delete if it only deletes cells.
func opOf(s *schema.Schema, in *ingest.Reread, row int) batch.Op {
	if s.CellVersionsColumn() >= 0 && len(cellWrite(s, &in.Rows, row, in.Op(row)).Cells) == 0 {
		return batch.Delete
	}
	return in.Op(row)
}

// traceCells reports whether the stored row's cell versions explain what became of a write. If so, it
// sets the row's outcome.
func (t *tracer) traceCells(row *tracedRow, write batch.CellVersions) bool {
	if row.stored == nil {
		return false
	}
	stored, _ := batch.ParseCellVersions(row.stored[t.o.Table.Schema.CellVersionsColumn()])

	// The cells are sorted so that each trace names the same one.
	for _, cell := range slices.Sorted(maps.Keys(write.Cells)) {
		if stored.Outdates(cell, write.Cells[cell]) {
			row.Outcome, row.Reason = api.TraceOutdated, fmt.Sprintf("cell %s was written or deleted with a higher version", cell)
			return true
		}
	}
	if len(write.Cells) > 0 {
		return false
	}

	// The write only deletes. It has had its effect if the row has none of the cells that it covers.
	for cell, version := range stored.Cells {
		if write.Deletes(cell, version) {
			return false
		}
	}
	row.Outcome, row.Reason = api.TraceDeleted, "the row has other cells, or newer ones"
	return true
}
