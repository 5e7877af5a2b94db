package store

// The MemRowSet: the batches of the log, kept in memory with an index.

import (
	"math"
	"sort"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"nyala/offsets"
	"nyala/offsets/assert"
	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/internal/keyrange"
	"nyala/store/schema"
)

// memBatch holds the rows of one Write. Its columns alias the entry.
type memBatch struct {
	rows       *batch.Batch
	first      uint32 // number of its first row in the MemRowSet
	insertTime Timestamp
	sum        uint32   // the entry's checksum
	version    uint32   // schema version of rows
	merged     bool     // Apply has computed rows, so sum does not cover them; set only under batch.SecondSemantics
	only       []uint32 // in a scan's copy, the rows of the MemRowSet that have the scan's keys; nil means all
}

// end returns the number of the row after b.
func (b *memBatch) end() uint32 { return b.first + uint32(b.rows.Rows) }

// memRowSet holds rows in memory: the unmodified batches of the log, and an index from each primary
// key to its newest row. All rows of a batch have the batch's timestamp as their insert time.
//
// Every row of a batch gets a number, including deletes, duplicates and inserts of existing keys.
// Such a row is deleted at its insert time, so no reader sees it. This avoids copying the columns
// before the flush, which drops those rows, except for delete markers (markers.go).
//
// The index is built when it is first needed. Until then, counters proves that all keys differ.
//
// Only the holder of turn modifies it. Once it is frozen, rows can only be deleted. Readers copy the
// slice header of batches under Tablet.mu, and the elements that it covers never change.
type memRowSet struct {
	// lookups guards keys, index, previous and released against scans, which hold it for reading. It
	// is never held across I/O.
	lookups  sync.RWMutex
	released bool
	read     atomic.Bool // a scan has used the index, so the next MemRowSet starts with one

	sorted    sortedRuns
	batches   []memBatch
	keys      *batch.Keys // keys of all rows, by row number, unless it is keyless
	keyless   atomic.Bool // reset by storeKeys (mem_keys.go)
	piece     []uint64    // backing memory of fixed-width keys
	pool      *memoryPool
	index     keyIndex        // without slots until buildIndex
	counters  *keyCounters    // nil if the index is built, or the next write must build it
	hint      int             // expected number of rows
	previous  []uint32        // by row: the row, or the marker of cells, that it follows, plus one; ends with the last such row
	ranges    keyrange.Ranges // ranges of the keys
	deletions deletion.Vector
	rows      uint32
	bytes     atomic.Int64 // approximate memory of its rows
	base      int64        // memory that does not count towards flushAt: its keys and first index; guarded by turn
	flushAt   int64        // flush threshold for bytes; set by the tablet

	spill        atomic.Pointer[spillFile] // nil until Apply finds no memory for large values
	largestEntry atomic.Int64              // the most bytes of completed rows that one entry has added

	versions []batch.Version // by row number, if the table has a version column; guarded by turn
	markers  memMarkers
	reported map[offsets.Source]reportedRows // guarded by turn
	families familyRows                      // if the table has qualifier columns
}

// full reports whether m has reached its flush threshold.
func (m *memRowSet) full() bool { return m.bytes.Load()+m.spill.Load().bytes() >= m.flushAt }

// newMemRowSet returns a MemRowSet that expects hint rows, and allocates from a pool, which may be nil.
func newMemRowSet(s *schema.Schema, hint int, from *memoryPool) *memRowSet {
	m := &memRowSet{keys: batch.NewKeys(s), counters: newKeyCounters(s), hint: hint, ranges: keyrange.New(s), pool: from,
		flushAt: math.MaxInt64}
	m.keyless.Store(m.keys.Width > 0)
	m.base = m.footprint()
	return m
}

// indexed reports whether the index is built. The caller holds turn or lookups.
func (m *memRowSet) indexed() bool { return m.index.slots != nil }

// buildIndex builds the index, unless it exists. It leaves out the rows that their own entry
// deleted, as write does. The caller holds turn, and updates the Budget.
func (m *memRowSet) buildIndex() {
	if m.indexed() || m.released {
		return
	}
	m.storeKeys()
	index := newKeyIndex(m.hint, m.pool)
	var hashes []uint64
	for _, b := range m.batches {
		hashes = hashKeys(part(m.keys, int(b.first), b.rows.Rows), 0, hashes[:0])
		for i, h := range hashes {
			index.prefetch(hashes, i)
			if row := b.first + uint32(i); m.deletions.At(row) != b.insertTime {
				slot, old := index.find(m.keys, h, m.keys.At(int(row)))
				if old != 0 {
					assert.That(false, "store: the lookup of row %d was skipped, but row %d has its key", row, old-1)
				}
				index.put(slot, h, row)
			}
		}
	}
	m.lookups.Lock()
	defer m.lookups.Unlock()
	m.index, m.counters = index, nil
	m.base += 8 * int64(len(index.slots))
}

// release returns the index and keys to the pool. Lookups are no longer possible, but scans can
// still read the batches.
func (m *memRowSet) release() {
	m.lookups.Lock()
	defer m.lookups.Unlock()
	m.released = true
	m.index.release()
	if m.piece != nil {
		m.keys.Data = nil
		m.pool.put(m.piece)
		m.piece = nil
	}
}

// batchOf returns the index of the batch that contains row.
func batchOf(batches []memBatch, row uint32) int {
	return sort.Search(len(batches), func(i int) bool { return batches[i].first > row }) - 1
}

// insertTime returns the insert time of row.
func (m *memRowSet) insertTime(row uint32) Timestamp {
	return m.batches[batchOf(m.batches, row)].insertTime
}

// alive reports whether an inserted row is not yet deleted as of t.
func (m *memRowSet) alive(row uint32, t Timestamp) bool {
	d := m.deletions.At(row)
	return d == 0 || d > t
}

// find returns the newest row with the key plus one, or 0 if there is none. It needs the index.
func (m *memRowSet) find(h uint64, key []byte) uint32 {
	_, row1 := m.index.find(m.keys, h, key)
	return row1
}

// setNewest makes row the newest version of its key, whose slot and old row find returned.
func (m *memRowSet) setNewest(slot, hash uint64, row, old1 uint32) {
	m.index.put(slot, hash, row)
	m.setPrevious(row, old1)
}

// setPrevious records what previousOf returns. Its calls are in the order of the rows.
func (m *memRowSet) setPrevious(row, old1 uint32) {
	if old1 != 0 {
		m.previous = append(append(m.previous, make([]uint32, int(row)-len(m.previous))...), old1)
	}
}

// previousOf returns the preceding version of a row plus one, or 0 if there is none.
func (m *memRowSet) previousOf(row uint32) uint32 {
	if int(row) < len(m.previous) {
		return m.previous[row]
	}
	return 0
}

// footprint returns the memory of m, excluding the entries and base.
func (m *memRowSet) footprint() int64 {
	return int64(cap(m.keys.Data)+4*cap(m.keys.Offsets)+8*len(m.index.slots)+8*cap(m.versions)+4*cap(m.previous)) +
		m.deletions.Bytes() + m.markers.bytes() + m.families.bytes + m.counters.bytes() - m.base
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

// hashKeys appends the hash of keys [from, k.Len()) to out.
func hashKeys(k *batch.Keys, from int, out []uint64) []uint64 {
	if w := k.Width; w > 0 {
		for d := k.Data[from*w:]; len(d) > 0; d = d[w:] {
			out = append(out, xxhash.Sum64(d[:w:w]))
		}
		return out
	}
	for i := from; i < k.Len(); i++ {
		out = append(out, xxhash.Sum64(k.At(i)))
	}
	return out
}

// columns returns the rows of all batches.
func (m *memRowSet) columns() []*batch.Batch {
	all := make([]*batch.Batch, len(m.batches))
	for i := range m.batches {
		all[i] = m.batches[i].rows
	}
	return all
}
