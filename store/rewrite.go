package store

// Replaces the rows of an entry in the MemRowSet with rows that Apply has computed.

import (
	"slices"
	"sync"

	"nyala/internal/uncleared"
	"nyala/store/batch"
	"nyala/store/internal/mem"
	"nyala/store/schema"
)

// completedBytes is the size at which a batch of completed rows is split. A small entry may keep
// more text than one batch's offsets can address.
const completedBytes = 4 << 20

// Upper bounds of what batch.AppendRows adds to the buffers.
const (
	entryOverhead  = 128
	columnOverhead = 64
)

// rewriteRuns replaces the rows of the MemRowSet's last batch, which no reader has seen yet, and
// returns the memory of the new rows. Each call of appendRun appends one or more of them. They keep
// their numbers, but may need several batches (completedBytes).
func (t *Tablet) rewriteRuns(semantics batch.Semantics,
	appendRun func(rows *batch.Builder, first int) (next int)) (bytes int64, err error) {
	active := t.mu.mem
	table := t.mu.schema
	var finished []mem.Batch
	next := active.Batches[len(active.Batches)-1]
	next.Merged = semantics >= batch.SecondSemantics
	total := next.Rows.Rows
	omitsColumns := next.Version == table.Version && len(next.Rows.Columns) < len(table.Columns) // so all replicas have data format 9

	rows := takeBuilder(table.Columns, active.fullRows(&next, len(table.Columns)))
	for row, built := 0, 0; row < total; {
		row = appendRun(rows, row)
		before := built
		built = rows.Bytes()
		t.handle(int64(built - before))
		if before < largeRowsBytes && built >= largeRowsBytes {
			reserveRest(rows, min(completedBytes/built, (total-row)/rows.Rows()))
		}

		// Replicas compare a checksum of the batches, so where one ends may depend only on its
		// rows.
		if row < total && built < completedBytes {
			continue
		}

		// Encoding the rows like an entry copies them out of the builder, so that it can be reused.
		view := rows.SparseView()
		if omitsColumns {
			view.OmitNulls(table)
		}
		size := entryOverhead
		for i := range view.Columns {
			size += view.Columns[i].Size() + columnOverhead
		}
		data := batch.AppendRows(uncleared.Bytes(size)[:0], &view, batch.Header{})
		parsed, err := batch.ParseSparse(data)
		if err != nil {
			return 0, err
		}

		// Each batch is reserved in the Budget, or spilled, before the next one is built. All of
		// them together may not fit in memory.
		memory := entryBytes(data, &parsed.Batch)
		t.entryMemory.completed += memory
		t.entryMemory.dense += parsed.Batch.MemoryBytes()
		next.Rows, memory = t.retain(&parsed.Batch, memory)
		next.Version = table.Version
		finished = append(finished, next)
		next.First += uint32(view.Rows)

		bytes += memory
		built = 0
		rows.Reset()
		if row < total && rows.Capacity() > 3*completedBytes { // the rows have their large values in different columns
			rows = batch.NewBuilder(table.Columns, view.Rows)
		}
	}

	if rows.Capacity() <= pooledBuilderBytes {
		builders.Put(rows)
	}
	active.Batches = append(active.Batches[:len(active.Batches)-1], finished...)
	return bytes, nil
}

// largeRowsBytes is the size from which a batch of completed rows is given its final memory. Growing it by
// append would copy each value five times.
const largeRowsBytes = 64 << 10

// reserveRest grows the capacity of each column by factor times its current size.
func reserveRest(rows *batch.Builder, factor int) {
	for i := range rows.Columns {
		c := &rows.Columns[i]
		c.Grow(factor * len(c.Scratch()))
	}
}

// builders has the empty builders of earlier entries, of any table. The rows are copied out of a builder, so a
// new one for each entry would double the garbage of a merge.
var builders sync.Pool

// pooledBuilderBytes is the capacity up to which a builder is reused, because the Budget does not count it.
const pooledBuilderBytes = 1 << 20

// takeBuilder is batch.NewBuilder, except that a reused builder may have another capacity.
func takeBuilder(columns []schema.Column, rows int) *batch.Builder {
	fits := func(k batch.ColumnBuilder, c schema.Column) bool { return k.ID == c.ID && k.Type == c.Type }
	if b, ok := builders.Get().(*batch.Builder); ok && slices.EqualFunc(b.Columns, columns, fits) {
		return b
	}
	return batch.NewBuilder(columns, rows)
}

// fullRows estimates how many values each column of a batch has after its completion. A row that is already
// deleted keeps only the values that it has, which are few in a wide table.
func (m *memRowSet) fullRows(b *mem.Batch, columns int) int {
	seen := batch.CountBits(m.visibleRows(b))
	values := 0
	for i := range b.Rows.Columns {
		values += b.Rows.Rows - b.Rows.Columns[i].Nulls
	}
	return max(seen, values/columns)
}

// visibleRows returns a bit for each row of a batch, which is set unless its own entry has deleted the row.
func (m *memRowSet) visibleRows(b *mem.Batch) []uint64 {
	visible := batch.SelectAll(nil, b.Rows.Rows)
	m.Deletions.Mask(int(b.First), visible, b.InsertTime)
	return visible
}
