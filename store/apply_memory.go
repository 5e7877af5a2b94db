package store

// Bounds the memory of the rows that an entry reads and completes.

import (
	"errors"
	"slices"

	"nyala/offsets/assert"
	"nyala/store/batch"
	"nyala/store/internal/budget"
	"nyala/store/internal/gather"
	"nyala/store/internal/spill"
	"nyala/store/schema"
)

// entryMemory accounts for what one entry produces. An entry of 10 KB that increments a counter in 500
// rows of 1 MB reads 500 MB, and adds as much to the MemRowSet. Three rules bound its memory:
//
//   - Each batch of stored or completed rows is reserved in the Budget. If there is no room, its large
//     values go to the MemRowSet's spill.File.
//   - Only a few tablets of a node work on large rows at a time, because each needs buffers.
//   - The leader accepts no further writes while flushes are behind (awaitsFlush).
//
// Each replica decides for itself, because none of this changes a result. Splitting the entry instead
// would not help with one that is already in a log, and would end the atomicity of a request.
type entryMemory struct {
	handled   int64 // bytes of the rows that the entry has read or built
	completed int64 // bytes of its completed rows, wherever their values are
	dense     int64 // the same if no column were sparse
	reserved  int64 // in the Budget
	hasSlot   bool  // of Manager.largeRowSlots
	warned    bool
}

const (
	// An entry needs a slot once it handles largeEntryBytes. A node has one for each largeRowSlotBytes of
	// its Budget.
	largeEntryBytes   = 1 << 20
	largeRowSlotBytes = 64 << 20
	// A column is spilled only if it is this large, and if its values are on average this long. Each value
	// keeps 8 bytes in memory, and costs the flush a read.
	spillColumnMin, spillValueMin = 1 << 10, 32
	// An entry expands if its completed rows are this many times as large.
	expansionMin = 4
)

var errAwaitsFlush = errors.New("store: writes wait for a flush, because partial updates have produced more rows than fit in memory")

// handle announces that the current entry is about to read or build this many bytes of rows.
func (t *Tablet) handle(bytes int64) {
	m := &t.entryMemory
	m.handled += bytes
	if m.handled > largeEntryBytes && !m.hasSlot {
		t.manager.largeRowSlots <- struct{}{}
		m.hasSlot = true
	}
}

// retain returns rows that the current entry may keep, and their memory: the given ones if the Budget has
// room, and otherwise a copy without their large values.
func (t *Tablet) retain(rows *batch.Batch, bytes int64) (*batch.Batch, int64) {
	m := &t.entryMemory
	memory := t.manager.budget
	perturbed := assert.Invariants && t.mu.applied%4 == 0
	if perturbed || !memory.HasRoomFor(bytes) {
		if spilled, err := t.spill(rows); spilled != nil {
			rows, bytes = spilled, spilledBatchBytes(spilled)
		} else if err != nil && !m.warned { // a committed entry cannot be rejected
			t.log.Warn("large values stay in memory, because they could not be written to a temporary file", "error", err)
			m.warned = true
		}
	}
	memory.Add(budget.Share{Rows: bytes})
	m.reserved += bytes
	return rows, bytes
}

// endEntry frees the entry's slot, and returns its reservation. The caller replaces that in the Budget with
// what the MemRowSet has gained.
func (t *Tablet) endEntry() (reserved int64) {
	if t.entryMemory.hasSlot {
		<-t.manager.largeRowSlots
	}
	reserved = t.entryMemory.reserved
	t.entryMemory = entryMemory{}
	return reserved
}

// spill returns a copy of rows whose large values are in a file, or nil if they have none.
func (t *Tablet) spill(rows *batch.Batch) (_ *batch.Batch, err error) {
	if !slices.ContainsFunc(rows.Columns, t.mu.isWorthSpilling) {
		return nil, nil
	}
	f := t.mu.mem.spill.Load()
	if f == nil {
		if f, err = spill.Create(t.fs, t.dir, t.files, t.manager.temporaries.Add(1)); err != nil {
			return nil, err
		}
		t.mu.mem.spill.Store(f)
	}
	out := &batch.Batch{Rows: rows.Rows, Columns: make([]batch.Column, len(rows.Columns))}
	for i, c := range rows.Columns {
		if !t.mu.isWorthSpilling(c) {
			out.Columns[i] = c.Clone()
		} else if out.Columns[i], err = f.Add(&c); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// isWorthSpilling ignores the sizes with assert.Invariants, so that tests with small rows spill too.
func (s *state) isWorthSpilling(c batch.Column) bool {
	table := s.schema
	isLarge := len(c.Stored().Values) >= max(spillColumnMin, spillValueMin*c.Rows) || (assert.Invariants && c.Nulls < c.Rows)
	return isLarge && c.Type.Layout() == schema.Bytes && !slices.Contains(table.Key, table.PositionOf(c.ID))
}

// spilledBatchBytes returns the memory of a result of spill.
func spilledBatchBytes(b *batch.Batch) int64 {
	n := entryBytes(nil, b)
	for i := range b.Columns {
		n += int64(b.Columns[i].Size() + 2*gather.SlackBytes)
		if b.Columns[i].Sparse.IsSpilled() {
			n += int64(4 * b.Rows) // checksums
		}
	}
	return n
}

// awaitsFlush reports whether further writes would outrun the flushes. Senders reserve the memory of what
// they send, which does not slow those whose entries expand.
func (t *Tablet) awaitsFlush() bool {
	if !t.expands.Load() {
		return false
	}
	t.mu.RLock()
	m := t.mu.mem
	t.mu.RUnlock()
	return (m.spill.Load() != nil && m.full()) || t.manager.budget.IsOverdrawn()
}

// spillFiles returns the files of the tablet's MemRowSets, without holding them.
func (s *state) spillFiles() (files spillFiles) {
	if f := s.mem.spill.Load(); f != nil {
		files = append(files, f)
	}
	for _, frozen := range s.frozen {
		if f := frozen.spill.Load(); f != nil {
			files = append(files, f)
		}
	}
	return files
}
