package mem

// The rows of a MemRowSet: the batches of the log, with their deletions.

import (
	"sort"
	"sync"
	"sync/atomic"

	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/schema"
)

// Timestamp is store.Timestamp.
type Timestamp = int64

// Batch holds the rows of one Write. Its columns alias the entry.
type Batch struct {
	Rows       *batch.Batch
	First      uint32 // number of its first row in the MemRowSet
	InsertTime Timestamp
	Sum        uint32   // the entry's checksum
	Version    uint32   // schema version of Rows
	Merged     bool     // Apply has computed Rows, so Sum does not cover them; set only under batch.SecondSemantics
	Only       []uint32 // in a scan's copy, the rows of the MemRowSet that have the scan's keys; nil means all
}

// End returns the number of the row after b.
func (b *Batch) End() uint32 { return b.First + uint32(b.Rows.Rows) }

// RowSet holds rows in memory: the unmodified batches of the log, and an index from each primary
// key to its newest row. All rows of a batch have the batch's timestamp as their insert time.
//
// Every row of a batch gets a number, including deletes, duplicates and inserts of existing keys.
// Such a row is deleted at its insert time, so no reader sees it. This avoids copying the columns
// before the flush, which drops those rows, except for delete markers.
//
// The index is built when it is first needed. Until then, keyCounters prove that all keys differ.
//
// Only the holder of turn modifies it. Once it is frozen, rows can only be deleted. Readers copy the
// slice header of Batches under the tablet's lock named mu, and the elements that it covers never
// change.
type RowSet struct {
	// lookups guards Keys, index, previous and released against scans, which hold it for reading. It
	// is never held across I/O.
	lookups  sync.RWMutex
	released bool
	read     atomic.Bool // a scan has used the index, so the next MemRowSet starts with one

	sorted    sortedRuns
	Batches   []Batch
	Keys      *batch.Keys // keys of all rows, by row number, unless it is keyless
	keyless   atomic.Bool // reset by StoreKeys (keys.go)
	piece     []uint64    // backing memory of fixed-width keys
	pool      *Pool
	index     keyIndex     // without slots until BuildIndex
	counters  *keyCounters // nil if the index is built, or the next write must build it
	hint      int          // expected number of rows
	previous  []uint32     // by row: the row, or the marker of cells, that it follows, plus one; ends with the last such row
	Deletions deletion.Vector
	Rows      uint32
	base      int64 // see Base

	MarkerTimes   deletion.Vector // has the rows that are delete markers
	newestMarkers keyIndex        // without slots until the first marker
}

// Init prepares an empty RowSet that expects hint rows, and allocates from a pool, which may be nil.
func (m *RowSet) Init(s *schema.Schema, hint int, from *Pool) {
	m.Keys = batch.NewKeys(s)
	m.keyless.Store(m.Keys.Width > 0)
	m.counters = newKeyCounters(s)
	m.hint = hint
	m.pool = from
	m.base = m.Grown()
}

// Follow prepares a new MemRowSet to succeed another. If scans have needed the index of that one, the
// first write builds the index of m.
func (m *RowSet) Follow(previous *RowSet) {
	if previous.read.Load() {
		m.counters = nil
	}
}

// Expect announces that m will have at least this many rows, so that the keys and the index need not
// grow.
func (m *RowSet) Expect(rows int) { m.hint = max(m.hint, rows) }

// Release returns the index and keys to the pool. Lookups are no longer possible, but scans can
// still read the batches.
func (m *RowSet) Release() {
	m.lookups.Lock()
	defer m.lookups.Unlock()
	m.released = true
	m.index.release()
	if m.piece != nil {
		m.Keys.Data = nil
		m.pool.put(m.piece)
		m.piece = nil
	}
}

// Base returns the memory that is allocated ahead: the keys of fixed width, and the first index. It depends
// on what this replica has needed, so it must not decide when to flush. The caller holds turn.
func (m *RowSet) Base() int64 { return m.base }

// Grown returns the memory of m that has grown with its rows, which excludes the entries and Base.
func (m *RowSet) Grown() int64 {
	keys := cap(m.Keys.Data) + 4*cap(m.Keys.Offsets)
	indexes := 8*len(m.index.slots) + 4*cap(m.previous) + 8*len(m.newestMarkers.slots)
	return int64(keys+indexes) + m.counters.bytes() + m.Deletions.Bytes() + m.MarkerTimes.Bytes() - m.base
}

// BatchOf returns the index of the batch that contains row.
func BatchOf(batches []Batch, row uint32) int {
	return sort.Search(len(batches), func(i int) bool { return batches[i].First > row }) - 1
}

// Locate returns the batch that has a row, and the row's position in it.
func (m *RowSet) Locate(row uint32) (rows *batch.Batch, at int) {
	b := &m.Batches[BatchOf(m.Batches, row)]
	return b.Rows, int(row - b.First)
}

// InsertTime returns the insert time of row.
func (m *RowSet) InsertTime(row uint32) Timestamp {
	return m.Batches[BatchOf(m.Batches, row)].InsertTime
}

// Alive reports whether an inserted row is not yet deleted as of t.
func (m *RowSet) Alive(row uint32, t Timestamp) bool {
	d := m.Deletions.At(row)
	return d == 0 || d > t
}

// Stats describes the structures that a RowSet builds on demand.
type Stats struct {
	IndexWords, KeyWords int // allocated for the index, and for keys of fixed width
	SortedRuns           int
}

// Stats is for tests. The caller holds turn, and no scan is running.
func (m *RowSet) Stats() Stats {
	return Stats{IndexWords: len(m.index.slots), KeyWords: len(m.piece), SortedRuns: len(m.sorted.runs)}
}
