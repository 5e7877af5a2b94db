package store

// The MemRowSet of a tablet.

import (
	"math"
	"sync/atomic"
	"unsafe"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/internal/keyrange"
	"nyala/store/internal/mem"
	"nyala/store/internal/spill"
	"nyala/store/schema"
)

// memRowSet is a MemRowSet, with what Apply and the flush record beside its rows.
type memRowSet struct {
	mem.RowSet
	serial  uint64          // unique in the process; see PieceSource
	ranges  keyrange.Ranges // of the keys
	bytes   atomic.Int64    // approximate memory of its rows
	flushAt int64           // flush threshold for bytes; set by the tablet

	spill        atomic.Pointer[spill.File] // nil until Apply finds no memory for large values
	largestEntry atomic.Int64               // the most bytes of completed rows that one entry has added

	// These are guarded by turn.
	versions []batch.Version // by row number, if the table has a version column
	reported map[offsets.Source]reportedRows
	families familyRows // if the table has qualifier columns
}

var memRowSetSerials atomic.Uint64

// newMemRowSet returns a MemRowSet that expects hint rows, and allocates from a pool, which may be nil.
func newMemRowSet(s *schema.Schema, hint int, from *mem.Pool) *memRowSet {
	m := &memRowSet{serial: memRowSetSerials.Add(1), ranges: keyrange.New(s), flushAt: math.MaxInt64}
	m.Init(s, hint, from)
	return m
}

// full reports whether m has reached its flush threshold.
func (m *memRowSet) full() bool { return m.bytes.Load()+m.spill.Load().Bytes() >= m.flushAt }

// totalBytes returns all memory of m, including that which does not count towards flushAt. The caller
// holds turn.
func (m *memRowSet) totalBytes() int64 { return m.Base() + m.bytes.Load() }

// footprint returns the memory of m that counts towards flushAt, without the entries.
func (m *memRowSet) footprint() int64 { return m.Grown() + 8*int64(cap(m.versions)) + m.families.bytes }

// columns returns the rows of all batches.
func (m *memRowSet) columns() []*batch.Batch {
	all := make([]*batch.Batch, len(m.Batches))
	for i := range m.Batches {
		all[i] = m.Batches[i].Rows
	}
	return all
}

// entryBytes returns the memory of a retained entry: its bytes plus its parsed metadata, which
// dominates in a small entry.
func entryBytes(data []byte, b *batch.Batch) int64 {
	const parsed = 512
	n := int64(cap(data)) + parsed + int64(len(b.Columns))*int64(unsafe.Sizeof(batch.Column{}))
	for i := range b.Columns {
		n += b.Columns[i].Sparse.Overhead()
	}
	return n
}
