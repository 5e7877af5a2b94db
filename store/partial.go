package store

// Completes partial rows with values from the rows that they replace.

import (
	"cmp"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// completion turns the partial rows of an entry into complete ones. These replace the entry's rows
// in the MemRowSet, so scans, flushes and compactions see only complete rows. Storing deltas, as
// Kudu does, would avoid the read, but other programs could then not read the files directly.
//
// The row that a partial row replaces is alive as of the entry, so every replica has it, in memory
// or in a file. This also holds during log replay: a manifest contains no later deletions, and a
// compaction drops only rows that were deleted before the last flush.
type completion struct {
	entry    *batch.Parsed
	mem      *memRowSet
	own      memBatch        // the entry's batch in mem
	schema   *schema.Schema  // the tablet's
	given    []*batch.Column // the entry's, by position in schema; nil where it predates one
	replaced []replacedRow   // indexed by row of the entry
}

// replacedRow is the row that a row of an entry replaced. The zero value means none.
type replacedRow struct {
	inMem  uint32 // its number in the MemRowSet plus one, or 0 if it is in an older rowset
	older  storedRow
	values cell // set by locate, unless the row is in the entry itself
}

// cell locates a value.
type cell struct {
	rows *batch.Batch
	row  int
}

// completedBytes is the size at which a batch of completed rows is split. A small entry may keep
// more text than one batch's offsets can address.
const completedBytes = 4 << 20

// beginCompletion starts completing the entry that was just added to the MemRowSet. It returns nil
// if the entry has no partial rows.
func (t *Tablet) beginCompletion(p *batch.Parsed) *completion {
	if !p.Partial() && !(p.Header.SchemaVersion < t.mu.schema.Version && p.Has(batch.Merge)) {
		return nil
	}
	m, s := t.mu.mem, t.mu.schema
	c := &completion{entry: p, mem: m, own: m.batches[len(m.batches)-1], schema: s,
		given: make([]*batch.Column, len(s.Columns)), replaced: make([]replacedRow, p.Batch.Rows)}
	for i := range c.given {
		c.given[i] = p.Batch.Find(i, s.Columns[i].ID)
	}
	return c
}

// note records the row that a row of the entry replaces: inMem if it is set, otherwise older[row].
func (c *completion) note(row int, inMem uint32, older []storedRow) {
	c.replaced[row].inMem = inMem
	if inMem == 0 {
		c.replaced[row].older = older[row]
	}
}

// keeps reports whether a row of the entry keeps a column's old value.
func (c *completion) keeps(row, column int) bool {
	if c.given[column] == nil {
		return c.entry.Op(row).KeepsUnknown()
	}
	return c.given[column].IsKept(row)
}

// finish puts the completed rows into the MemRowSet, and returns their memory.
func (c *completion) finish() (bytes int64, err error) {
	read, err := c.readDisks()
	if err != nil {
		return 0, err
	}
	c.locate(read)
	return c.mem.rewriteLast(c.schema, c.entry.Header.Semantics, c.appendRow)
}

// rewriteLast replaces the rows of the last batch, which no reader has seen yet. It returns the memory
// of the new ones.
func (m *memRowSet) rewriteLast(s *schema.Schema, semantics batch.Semantics,
	appendRow func(rows *batch.Builder, row int)) (bytes int64, err error) {
	var full []memBatch
	next := m.batches[len(m.batches)-1]
	next.merged = semantics >= batch.SecondSemantics
	n := next.rows.Rows
	rows := batch.NewBuilder(s.Columns, n)
	for row := range n {
		appendRow(rows, row)
		if row < n-1 && rows.Bytes() < completedBytes {
			continue
		}
		view := rows.View()
		data := batch.AppendRows(make([]byte, 0, view.MemoryBytes()), &view, batch.Header{})
		p, err := batch.ParseWrite(data)
		if err != nil {
			return 0, err
		}
		next.rows, next.version = &p.Batch, s.Version
		full = append(full, next)
		next.first += uint32(view.Rows)
		bytes += entryBytes(data, next.rows)
		rows.Reset()
	}
	m.batches = append(m.batches[:len(m.batches)-1], full...)
	return bytes, nil
}

// locate finds the values of the replaced rows.
func (c *completion) locate(read map[storedRow]cell) {
	for i := range c.replaced {
		switch r := &c.replaced[i]; {
		case r.inMem > c.own.first:
		case r.inMem != 0:
			r.values = c.mem.cell(r.inMem - 1)
		case r.older.frozen != nil:
			r.values = r.older.frozen.cell(r.older.row)
		case r.older.disk != nil:
			r.values = read[r.older]
		}
	}
}

// appendRow appends a completed row. A row that its own entry deletes is never visible, so many
// updates of one key cost only one copy.
func (c *completion) appendRow(rows *batch.Builder, row int) {
	seen := !c.mem.deletions.has(c.own.first + uint32(row))
	for i := range c.schema.Columns {
		from, column := cell{&c.entry.Batch, row}, &c.schema.Columns[i]
		var patches [][]byte
		if seen {
			from, patches = c.find(row, i)
		}
		k := from.rows.Find(i, column.ID)
		if patches != nil {
			stored := schema.Null
			if k != nil && !k.IsPatch(from.row) {
				stored = k.Value(from.row)
			}
			slices.Reverse(patches)
			rows.Columns[i].AppendValue(batch.ApplyPatches(stored, patches, c.entry.Header.Semantics))
		} else if k != nil {
			rows.Columns[i].AppendCell(k, from.row)
		} else { // the column was added after the row was written
			rows.Columns[i].AppendValue(*cmp.Or(column.Initial(), &schema.Null))
		}
	}
}

// find follows a kept cell back to the row that has its value, and returns the patches on the way.
func (c *completion) find(row, column int) (_ cell, patches [][]byte) {
	for c.keeps(row, column) {
		if k := c.given[column]; k != nil && k.IsPatch(row) {
			patches = append(patches, k.Value(row).Bytes)
		}
		r := &c.replaced[row]
		if r.values.rows != nil {
			return r.values, patches
		}
		if r.inMem == 0 {
			break
		}
		row = int(r.inMem - 1 - c.own.first)
	}
	return cell{&c.entry.Batch, row}, patches
}

func (m *memRowSet) cell(row uint32) cell {
	b := &m.batches[batchOf(m.batches, row)]
	return cell{b.rows, int(row - b.first)}
}

// readDisks reads the kept columns of the replaced rows that are in files. It reads each page once.
func (c *completion) readDisks() (map[storedRow]cell, error) {
	var wanted []storedRow
	kept := make([]bool, len(c.schema.Columns))
	for row, r := range c.replaced {
		some := false
		for i := 0; i < len(kept) && r.older.disk != nil; i++ {
			if c.keeps(row, i) {
				kept[i], some = true, true
			}
		}
		if some {
			wanted = append(wanted, r.older)
		}
	}
	var columns []schema.Column
	for i, k := range kept {
		if k {
			columns = append(columns, c.schema.Columns[i])
		}
	}
	return readStored(wanted, columns)
}
