package store

// Rows in memory: the batches of the log, and an index.

import (
	"math"
	"sort"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"nyala/store/batch"
	"nyala/store/schema"
)

// rowsMax is how many rows a rowset can number.
const rowsMax = math.MaxUint32 - 1

// memBatch is the rows of one Write as they came: the columns alias the entry.
type memBatch struct {
	rows  *batch.Batch
	first uint32 // number of its row 0 in the MemRowSet
	birth Timestamp
	sum   uint32 // the entry's checksum
}

// memRowSet holds rows in memory: the batches of the log as they came, and an index from each
// primary key to its newest row. The rows of a batch were all born at its timestamp.
//
// Each row of a batch has a number, even a delete, a row that the ledger had seen, or a second
// insert. Such a row dies when it is born, so no reader sees it. In this way the columns are never
// copied before the flush, which leaves those rows out.
//
// Only Apply changes it, until it is frozen; after that only rows die. Readers copy the slice
// header of batches under Tablet.mu, and what it shows never changes.
type memRowSet struct {
	// lookups is held while keys and index change, and never while a disk is asked. Only scans read under it.
	lookups sync.RWMutex

	batches []memBatch
	keys    *batch.Keys // of all rows, by number
	piece   []uint64    // that the keys are in, if all have one length
	pool    *memoryPool
	index   keyIndex
	ranges  keyRanges // of keys
	deaths  deaths
	rows    uint32
	bytes   atomic.Int64 // memory that its rows take, roughly
	base    int64        // memory that it took before it had rows
	flushAt int64        // bytes of rows at which it is full; the tablet sets it
}

// full tells that it should be flushed for its size.
func (m *memRowSet) full() bool { return m.bytes.Load() >= m.flushAt }

// newMemRowSet makes one with room for hint rows, in memory from a pool, which may be nil.
func newMemRowSet(s *schema.Schema, hint int, from *memoryPool) *memRowSet {
	m := &memRowSet{keys: batch.NewKeys(s), index: newKeyIndex(hint, from), ranges: newKeyRanges(s), pool: from, flushAt: math.MaxInt64}
	if w := m.keys.Width; w > 0 && hint > 0 {
		m.growKeys(hint * w)
	}
	m.base = m.footprint()
	return m
}

// reserve makes room for n more rows. The memory doubles, so a row is moved about once.
func (m *memRowSet) reserve(n int) {
	if need := len(m.keys.Data) + n*m.keys.Width; cap(m.keys.Data) < need {
		m.growKeys(need)
	}
	m.index.reserve(n)
}

// growKeys moves keys of one length into a piece of at least so many bytes. Keys of different
// lengths grow as slices do.
func (m *memRowSet) growKeys(bytes int) {
	old := m.piece
	m.piece, _ = m.pool.take((bytes + 7) / 8)
	data := batch.BytesOf(m.piece)
	m.keys.Data = data[:copy(data, m.keys.Data)]
	m.pool.give(old)
}

// release gives the memory of the index and the keys back. Lookups are over; scans go on with the
// batches.
func (m *memRowSet) release() {
	m.lookups.Lock()
	defer m.lookups.Unlock()
	m.index.release()
	if m.piece != nil {
		m.keys.Data = nil
		m.pool.give(m.piece)
		m.piece = nil
	}
}

// batchOf returns the position of the batch that has the row.
func batchOf(batches []memBatch, row uint32) int {
	return sort.Search(len(batches), func(i int) bool { return batches[i].first > row }) - 1
}

// birth of a row.
func (m *memRowSet) birth(row uint32) Timestamp { return m.batches[batchOf(m.batches, row)].birth }

// alive tells whether a row that was born is not dead as of t.
func (m *memRowSet) alive(row uint32, t Timestamp) bool {
	d := m.deaths.at(row)
	return d == 0 || d > t
}

// find returns the newest row that has the key, plus one, or 0.
func (m *memRowSet) find(h uint64, key []byte) uint32 {
	_, row1 := m.index.find(m.keys, h, key)
	return row1
}

// batchesWith returns those of a scan's batches that may have the row of a key as of a time. Any goroutine
// may call it.
func (m *memRowSet) batchesWith(key []byte, at Timestamp, all []memBatch) []memBatch {
	m.lookups.RLock()
	defer m.lookups.RUnlock()
	if len(all) == 0 || m.index.slots == nil { // it is released
		return all
	}
	row1 := m.find(xxhash.Sum64(key), key)
	if row1 == 0 {
		return nil
	}
	i := batchOf(all, row1-1)
	if b := &all[i]; b.birth <= at && row1 <= b.first+uint32(b.rows.Rows) {
		return all[i : i+1] // older rows of the key were dead when this one was born
	}
	return all
}

// footprint is the memory of m without the entries.
func (m *memRowSet) footprint() int64 {
	return int64(cap(m.keys.Data)+4*cap(m.keys.Offsets)+8*len(m.index.slots)) + m.deaths.bytes.Load()
}

// entryBytes is the memory of an entry that is kept for its rows: its bytes, and what describes
// them, which is most of it in a small entry.
func entryBytes(data []byte, b *batch.Batch) int64 {
	const parsed = 512
	return int64(cap(data)) + parsed + int64(len(b.Columns))*int64(unsafe.Sizeof(batch.Column{}))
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
