package store

// Completes partial rows with values from the rows that they replace.

import (
	"cmp"
	"slices"
	"sync"

	"nyala/store/batch"
	"nyala/store/internal/mem"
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
	entry      *batch.Parsed
	mem        *memRowSet
	own        mem.Batch         // the entry's batch in mem
	schema     *schema.Schema    // the tablet's
	given      []*batch.Column   // the entry's, by position in schema; nil where it predates one
	stored     []cell            // by row of the entry: its key's live row before the entry, if that is needed
	replaced   []replacedRow     // by row of the entry
	combined   []*combinedColumn // by position in schema; nil unless isCombined
	ruled      []*combinedColumn // the same without nils
	expiry     *expiryCheck      // nil if no row can expire
	rewrites   bool              // otherwise the entry's rows are complete, and it only finds the expired ones
	overflowed bool              // a row of the entry was rejected for a sum
}

// replacedRow is the live row of a key before a row of an entry. The zero value means none.
type replacedRow struct {
	inEntry int32 // its position in the entry plus one, or 0 if it is the stored row
	exists  bool
	applied bool // the entry's row took effect
	isOlder bool // it has a lower version than the entry's row; exact only for a late entry
}

// cell locates a value.
type cell struct {
	rows *batch.Batch
	row  int
}

// value returns the row's value in a column, which has that position in the tablet's schema.
func (c cell) value(position int, column *schema.Column) schema.Value {
	if k := c.rows.Find(position, column.ID); k != nil {
		return k.Value(c.row)
	}
	return *cmp.Or(column.Initial(), &schema.Null) // the column was added after the row was written
}

// appendTo appends the row's value in a column.
func (c cell) appendTo(out *batch.ColumnBuilder, position int, column *schema.Column) {
	if k := c.rows.Find(position, column.ID); k != nil {
		out.AppendCell(k, c.row)
	} else {
		out.AppendValue(c.value(position, column))
	}
}

// values returns the entire row, or nil if c is zero.
func (c cell) values(s *schema.Schema) (row []schema.Value) {
	for i := 0; c.rows != nil && i < len(s.Columns); i++ {
		row = append(row, c.value(i, &s.Columns[i]))
	}
	return row
}

// beginCompletion starts completing the entry that was just added to the MemRowSet, and does all its
// I/O. It returns nil if no row needs the one that it replaces.
func (t *Tablet) beginCompletion(p *batch.Parsed, keys *batch.Keys) (*completion, error) {
	m := t.mu.mem
	s := t.mu.schema
	lacksColumns := p.Header.SchemaVersion < s.Version || len(p.Batch.Columns) < len(s.Columns)
	merges := p.Has(batch.Merge) && (lacksColumns || s.Combines())
	returns := slices.ContainsFunc(p.Clauses, func(c batch.Clause) bool { return c.Returning })
	expiry := expiryOf(p, s)
	rewrites := p.Partial() || merges || returns || (expiry != nil && expiry.Late)
	testsExistence := p.Has(batch.Insert) || p.Clauses != nil
	if !rewrites && (expiry == nil || !testsExistence) {
		return nil, nil
	}
	c := completions.Get().(*completion)
	*c = completion{stored: c.stored, entry: p, mem: m, own: m.Batches[len(m.Batches)-1], schema: s,
		given: make([]*batch.Column, len(s.Columns)), replaced: zeroed(c.replaced, p.Batch.Rows),
		combined: make([]*combinedColumn, len(s.Columns)), expiry: expiry, rewrites: rewrites}
	for i := range c.given {
		c.given[i] = p.Batch.Find(i, s.Columns[i].ID)
	}
	read, err := t.readStored(c.wantedOnDisk(&t.scratch, returns))
	if err != nil {
		return nil, err
	}
	c.stored = t.findLive(keys, c.own.InsertTime, read, c.stored)
	c.loadCombined()
	return c, nil
}

// The memory of a completion is about as large as a narrow entry, so it is reused. A tablet does not keep
// it, because a node has thousands.
var (
	completions     = sync.Pool{New: func() any { return new(completion) }}
	combinedColumns = sync.Pool{New: func() any { return new(combinedColumn) }}
)

// free returns c to the pool, without its references to rows.
func (c *completion) free() {
	for _, k := range c.ruled {
		k.given.release()
		k.results.release()
		combinedColumns.Put(k)
	}
	clear(c.stored)
	*c = completion{stored: c.stored, replaced: c.replaced}
	completions.Put(c)
}

// note records that the key of a row of the entry has a live row: inMem minus one, or an older one.
func (c *completion) note(row int, inMem uint32) {
	c.replaced[row] = replacedRow{inEntry: int32(max(inMem, c.own.First) - c.own.First), exists: true}
}

// keeps reports whether a row of the entry keeps a column's old value.
func (c *completion) keeps(row, column int) bool {
	if c.given[column] == nil {
		return c.entry.Op(row).KeepsUnknown()
	}
	return c.given[column].IsKept(row)
}

// value returns a completed value of a row that took effect.
func (c *completion) value(row, column int) schema.Value {
	if c.combined[column] != nil {
		return c.combined[column].results.at(row)
	}
	from, patches := c.find(row, column)
	return c.patched(from, column, patches)
}

// replacedValue returns a value of the row that a row replaces, which must exist.
func (c *completion) replacedValue(row, column int) schema.Value {
	if r := c.replaced[row]; r.inEntry != 0 {
		return c.value(int(r.inEntry-1), column)
	}
	return c.stored[row].value(column, &c.schema.Columns[column])
}

// patched returns the value for the results of find.
func (c *completion) patched(from cell, column int, patches [][]byte) schema.Value {
	if patches == nil {
		return from.value(column, &c.schema.Columns[column])
	}
	stored := schema.Null
	if k := from.rows.Find(column, c.schema.Columns[column].ID); k != nil && !k.IsPatch(from.row) {
		stored = k.Value(from.row)
	}
	slices.Reverse(patches)
	return batch.ApplyPatches(stored, patches, c.entry.Header.Semantics)
}

// find follows a kept cell back to the row that has its value, and returns the patches on the way.
func (c *completion) find(row, column int) (_ cell, patches [][]byte) {
	for c.keeps(row, column) {
		if k := c.given[column]; k != nil && k.IsPatch(row) {
			patches = append(patches, k.Value(row).Bytes)
		}
		r := c.replaced[row]
		if !r.exists {
			break
		}
		if r.inEntry == 0 {
			return c.stored[row], patches
		}
		row = int(r.inEntry - 1)
	}
	return cell{&c.entry.Batch, row}, patches
}

// cellIn locates a row of a MemRowSet.
func cellIn(m *memRowSet, row uint32) cell {
	rows, at := m.Locate(row)
	return cell{rows: rows, row: at}
}

// wantedOnDisk returns the live rows of the entry's keys that are in files, and which of their columns
// to read: all, or those that the entry keeps or combines.
func (c *completion) wantedOnDisk(x *scratch, all bool) (wanted []storedRow, columns []schema.Column) {
	kept := make([]bool, len(c.schema.Columns))
	for row, older := range x.older {
		if older.disk == nil || x.isDuplicate(c.entry, row) || !older.alive(c.own.InsertTime) {
			continue
		}
		some := false
		for i := range kept {
			if all || c.isCombined(i) || c.keeps(row, i) {
				kept[i] = true
				some = true
			}
		}
		if some {
			wanted = append(wanted, older)
		}
	}
	for i, k := range kept {
		if k {
			columns = append(columns, c.schema.Columns[i])
		}
	}
	return wanted, columns
}
