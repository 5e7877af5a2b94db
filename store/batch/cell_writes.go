package batch

// What the rows of a batch do to the cells of a table.

import (
	"nyala/store/internal/celltext"
	"nyala/store/schema"
)

// CellWrite returns what a row of b does to the cells of a table. b may have an older schema version.
// version is that of the cells which the row's own cell versions do not list. Cells includes those
// that the row sets to null.
func CellWrite(s *schema.Schema, b *Batch, row int, op Op, version int64) CellVersions {
	p := s.CellVersionsColumn()
	w := beginCellWrite(b.Find(p, s.Columns[p].ID), row, op, version)
	for i := range s.Columns {
		if c := &s.Columns[i]; c.Cell != "" {
			w.add(c.Cell, b.Find(i, c.ID))
		}
	}
	return w.CellVersions
}

// CellWrites is CellWrite for many rows of a batch. A row costs nothing for the columns that it keeps.
type CellWrites struct {
	versions *Column
	columns  map[string]*Column // by cell; nil if the batch predates the column
	given    [][]string         // by row: the cells that it does not keep
}

// NewCellWrites indexes the rows of b.
func NewCellWrites(s *schema.Schema, b *Batch) *CellWrites {
	p := s.CellVersionsColumn()
	x := &CellWrites{
		versions: b.Find(p, s.Columns[p].ID),
		columns:  make(map[string]*Column, len(s.Columns)),
		given:    make([][]string, b.Rows),
	}
	for i := range s.Columns {
		cell := s.Columns[i].Cell
		k := b.Find(i, s.Columns[i].ID)
		if cell == "" {
			continue
		}
		x.columns[cell] = k
		if k != nil {
			for row := range k.notKept() {
				x.given[row] = append(x.given[row], cell)
			}
		}
	}
	return x
}

// Of returns the CellWrite of a row.
func (x *CellWrites) Of(row int, op Op, version int64) CellVersions {
	w := beginCellWrite(x.versions, row, op, version)
	for _, cell := range x.given[row] {
		w.add(cell, x.columns[cell])
	}
	if w.listed && w.added < len(w.Cells) { // some are kept, or have no column
		for _, cell := range celltext.SortedNames(w.Cells) {
			if k, ok := x.columns[cell]; ok {
				w.add(cell, k)
			}
		}
	}
	return w.CellVersions
}

// cellWrite collects the cells of one row.
type cellWrite struct {
	CellVersions
	row     int
	op      Op
	version int64
	listed  bool // the row has cell versions of its own
	added   int  // calls of add that have left their cell in Cells
}

func beginCellWrite(versions *Column, row int, op Op, version int64) cellWrite {
	w := cellWrite{row: row, op: op, version: version}
	given := schema.Null
	if op != Delete && !versions.IsKept(row) {
		given = versions.Value(row)
	}
	w.CellVersions, w.listed = ParseCellVersions(given)
	if op == Delete || op == Remember {
		clear(w.Cells)
		if !w.listed {
			w.Deleted[AllCells] = version
		}
	} else if !op.KeepsUnknown() && !w.listed {
		w.Deleted[AllCells] = below(version)
	}
	return w
}

// add decides whether the row writes a cell, whose column k is nil if the batch predates it.
func (w *cellWrite) add(cell string, k *Column) {
	switch _, has := w.Cells[cell]; {
	case w.op == Delete || w.op == Remember:
	case k == nil || k.IsKept(w.row):
		delete(w.Cells, cell)
	case has:
		w.added++
	case w.op.KeepsUnknown() || !w.listed || !k.IsNull(w.row): // a copied row says nothing about its empty cells
		w.Cells[cell] = w.version
		w.added++
	}
}
