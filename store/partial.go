package store

// Partial rows become whole ones, with values of the rows that they replace.

import (
	"fmt"
	"io"
	"slices"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// completion makes whole rows of the partial ones of an entry. The MemRowSet gets these in place of
// the entry's, so scans, flushes and compactions know whole rows only. Deltas beside the rows, as
// Kudu has them, would spare the read. But then no other program could read the files as they are.
//
// The row that a partial one replaces is alive as of the entry. So every replica has it, whether in
// memory or in a file, and also when the log is applied again: a manifest has no later deaths, and
// a compaction leaves out only rows that died before the last flush.
type completion struct {
	entry    *batch.Parsed
	mem      *memRowSet
	own      memBatch        // the entry in mem
	columns  []schema.Column // the tablet's; the entry may lack the last ones
	replaced []replacedRow   // by row of the entry
}

// replacedRow is the row that one of an entry has replaced. The zero value is none.
type replacedRow struct {
	inMem uint32 // its number in the MemRowSet plus one; 0: it is older
	older storedRow
}

// cell is where a value is.
type cell struct {
	rows *batch.Batch
	row  int
}

// completedBytes is the size at which a batch of completed rows ends. A small entry may keep more
// text than the offsets of one batch can count.
const completedBytes = 4 << 20

// beginCompletion is for the entry that was just added to the MemRowSet; nil: its rows are whole.
func (t *Tablet) beginCompletion(p *batch.Parsed) *completion {
	if !p.Partial() {
		return nil
	}
	m := t.mu.mem
	return &completion{entry: p, mem: m, own: m.batches[len(m.batches)-1], columns: t.mu.schema.Columns, replaced: make([]replacedRow, p.Batch.Rows)}
}

// note says which row one of the entry replaces: inMem, or else the one that older has for it.
func (c *completion) note(row int, inMem uint32, older []storedRow) {
	if c.replaced[row].inMem = inMem; inMem == 0 {
		c.replaced[row].older = older[row]
	}
}

// keeps tells whether a row of the entry keeps a column. An update keeps those that its writer did
// not know.
func (c *completion) keeps(row, column int) bool {
	if column >= len(c.entry.Batch.Columns) {
		return c.entry.Op(row) == batch.Update
	}
	return c.entry.Batch.Columns[column].IsKept(row)
}

// finish puts the whole rows into the MemRowSet. No reader has seen the entry's own yet.
func (c *completion) finish() error {
	read, err := c.readDisks()
	if err != nil {
		return err
	}
	var whole []memBatch
	n, next := c.entry.Batch.Rows, c.own
	rows := batch.NewBuilder(c.columns, n)
	for row := range n {
		for i := range c.columns {
			rows.Columns[i].AppendValue(c.find(row, i, read).value(&c.columns[i]))
		}
		if row < n-1 && rows.Bytes() < completedBytes {
			continue
		}
		view := rows.View()
		data := batch.AppendRows(make([]byte, 0, view.MemoryBytes()), &view, batch.Header{})
		p, err := batch.ParseWrite(data)
		if err != nil {
			return err
		}
		next.rows = &p.Batch
		whole = append(whole, next)
		next.first += uint32(view.Rows)
		c.mem.bytes.Add(entryBytes(data, next.rows))
		rows.Reset()
	}
	c.mem.batches = append(c.mem.batches[:len(c.mem.batches)-1], whole...)
	return nil
}

// find follows a kept cell back to the row that has its value.
func (c *completion) find(row, column int, read map[storedRow]cell) cell {
	// Nobody sees a row that died in its own entry. So many updates of one key cost one copy.
	seen := !c.mem.deaths.has(c.own.first + uint32(row))
	for seen && c.keeps(row, column) && c.replaced[row] != (replacedRow{}) {
		switch r := c.replaced[row]; {
		case r.inMem > c.own.first:
			row = int(r.inMem - 1 - c.own.first)
		case r.inMem != 0:
			return c.mem.cell(r.inMem - 1)
		case r.older.frozen != nil:
			return r.older.frozen.cell(r.older.row)
		default:
			return read[r.older]
		}
	}
	return cell{&c.entry.Batch, row}
}

func (m *memRowSet) cell(row uint32) cell {
	b := &m.batches[batchOf(m.batches, row)]
	return cell{b.rows, int(row - b.first)}
}

// value is what the row has in a column, which may be newer than the row.
func (c cell) value(column *schema.Column) schema.Value {
	if k := c.rows.Column(column.ID); k != nil {
		return k.Value(c.row)
	}
	if column.Default != nil {
		return *column.Default
	}
	return schema.Null
}

// readDisks reads the kept columns of the replaced rows that are in files, each page once.
func (c *completion) readDisks() (map[storedRow]cell, error) {
	wanted := map[*diskRowSet][]uint32{}
	kept := make([]bool, len(c.columns))
	for row, r := range c.replaced {
		some := false
		for i := 0; i < len(kept) && r.older.disk != nil; i++ {
			if c.keeps(row, i) {
				kept[i], some = true, true
			}
		}
		if some {
			wanted[r.older.disk] = append(wanted[r.older.disk], r.older.row)
		}
	}
	var columns []schema.Column
	for i, k := range kept {
		if k {
			columns = append(columns, c.columns[i])
		}
	}
	read := map[storedRow]cell{}
	for d, rows := range wanted {
		slices.Sort(rows)
		if err := d.readRows(rows, columns, read); err != nil {
			return nil, fmt.Errorf("rowset %d: rows that are updated in part: %w", d.id, err)
		}
	}
	return read, nil
}

// readRows reads the rows of these numbers, which ascend, whether they are dead or not.
func (d *diskRowSet) readRows(rows []uint32, columns []schema.Column, into map[storedRow]cell) error {
	scan, err := d.RowSet.Scan(rowset.ScanOptions{
		Columns: columns, First: int(rows[0]), Next: int(rows[len(rows)-1]) + 1,
		Mask: func(first int, selection []uint64) {
			clear(selection)
			at, _ := slices.BinarySearch(rows, uint32(first))
			for ; at < len(rows) && int(rows[at])-first < 64*len(selection); at++ {
				i := int(rows[at]) - first
				selection[i>>6] |= 1 << (i & 63)
			}
		},
	})
	if err != nil {
		return err
	}
	defer scan.Close()
	for {
		b, err := scan.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		for i, row := range b.Numbers {
			into[storedRow{disk: d, row: row}] = cell{&b.Batch, i}
		}
	}
}
