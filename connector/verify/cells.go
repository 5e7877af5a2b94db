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

func cellColumns(s *schema.Schema) (positions []int) {
	for i := range s.Columns {
		if s.Columns[i].Cell != "" {
			positions = append(positions, i)
		}
	}
	return positions
}

func cellWrite(s *schema.Schema, b *batch.Batch, row int, op batch.Op) batch.CellVersions {
	return batch.CellWrite(s, b, row, op, b.Columns[s.VersionColumn()].Value(row).Int)
}

// cellVersion leaves space above each version for its deletes, which win in any order. Negative
// versions are not told apart.
func cellVersion(v int64) batch.Version { return 2 * batch.Version(min(max(v, 0), math.MaxInt64-1)+1) }

// addCells adds a digest for each cell that a stored row has, or that a record writes or deletes.
func (r *Run) addCells(d digest, b *batch.Batch, row int) error {
	s := r.o.Table.Schema
	w, always := cellWrite(s, b, row, d.op), d.op == batch.Delete && d.version == batch.NoVersion
	if d.counted && len(w.Cells) == 0 {
		r.result.Outcomes.Superseded--
		r.result.Outcomes.Deletes++
	}
	for i, column := range r.o.Kept {
		part, cell := d, s.Columns[column].Cell
		part.part, part.row, part.op = uint16(i+1), r.parts[i][row], batch.Delete
		written, writes := w.Cells[cell]
		deleted, deletes := w.DeletedUpTo(cell)
		switch {
		case always:
		case writes && !b.Columns[column].IsNull(row):
			part.op, part.version, d.counted = batch.Upsert, cellVersion(written), false
			part.open = d.open || r.expiry.mayKeep(s.Columns[column].ID)
		case d.kind != recordKind:
			continue
		case writes:
			part.version = cellVersion(written)
		case deletes:
			part.version = cellVersion(deleted) + 1
		default:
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

// traceCells reports whether the stored row's cell versions explain what became of a write.
func (t *tracer) traceCells(row *tracedRow, w batch.CellVersions) bool {
	if row.stored == nil {
		return false
	}
	stored, _ := batch.ParseCellVersions(row.stored[t.o.Table.Schema.CellVersionsColumn()])
	for _, cell := range slices.Sorted(maps.Keys(w.Cells)) {
		if stored.Outdates(cell, w.Cells[cell]) {
			row.Outcome, row.Reason = api.TraceOutdated, fmt.Sprintf("cell %s was written or deleted with a higher version", cell)
			return true
		}
	}
	for cell, version := range stored.Cells {
		if w.Deletes(cell, version) {
			return false
		}
	}
	if len(w.Cells) == 0 {
		row.Outcome, row.Reason = api.TraceDeleted, "the row has other cells, or newer ones"
	}
	return len(w.Cells) == 0
}
