package mem

// Builds the index of a MemRowSet on demand, and looks keys up in it.

import (
	"github.com/cespare/xxhash/v2"

	"nyala/offsets/assert"
	"nyala/store/batch"
)

// Indexed reports whether the index is built. The caller holds turn or lookups.
func (m *RowSet) Indexed() bool { return m.index.slots != nil }

// BuildIndex builds the index, unless it exists. It leaves out the rows that their own entry
// deleted, as Apply does. The caller holds turn, and updates the Budget.
func (m *RowSet) BuildIndex() {
	if m.Indexed() || m.released {
		return
	}
	m.StoreKeys()
	index := newKeyIndex(m.hint, m.pool)
	var hashes []uint64
	for _, b := range m.Batches {
		hashes = HashKeys(part(m.Keys, int(b.First), b.Rows.Rows), 0, hashes[:0])
		for i, h := range hashes {
			index.prefetch(hashes, i)
			if row := b.First + uint32(i); m.Deletions.At(row) != b.InsertTime {
				slot, old := index.find(m.Keys, h, m.Keys.At(int(row)))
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

// NeedIndex ensures that m has its index for a scan, unless it is released. withTurn is as in NeedKeys.
func (m *RowSet) NeedIndex(withTurn func(grow func())) {
	if m.read.Load() {
		return
	}
	m.lookups.RLock()
	indexed := m.Indexed()
	m.lookups.RUnlock()
	if !indexed {
		withTurn(m.BuildIndex)
	}
	m.read.Store(true)
}

// Find returns the newest row with the key plus one, or 0 if there is none. It needs the index.
func (m *RowSet) Find(h uint64, key []byte) uint32 {
	_, row1 := m.index.find(m.Keys, h, key)
	return row1
}

// FindAll stores the result of Find for each of the keys in rows1. It is faster if most keys exist.
func (m *RowSet) FindAll(keys *batch.Keys, hashes []uint64, rows1 []uint32) {
	for i, hash := range hashes {
		m.index.prefetch(hashes, i)
		if i%ProbeGroup == 0 {
			m.index.touchKeys(m.Keys, hashes[i:min(i+ProbeGroup, len(hashes))])
		}
		rows1[i] = m.Find(hash, keys.At(i))
	}
}

// Prefetch should precede the lookup of hashes[i] in a loop over all hashes.
func (m *RowSet) Prefetch(hashes []uint64, i int) {
	m.index.prefetch(hashes, i)
}

// Slot is like Find, but also returns the key's position in the index, for SetNewest.
func (m *RowSet) Slot(hash uint64, key []byte) (slot uint64, row1 uint32) {
	return m.index.find(m.Keys, hash, key)
}

// LockIndex keeps scans from reading the index while the caller uses SetNewest or SetPrevious. The
// caller must not wait for I/O meanwhile.
func (m *RowSet) LockIndex() { m.lookups.Lock() }

// UnlockIndex ends LockIndex.
func (m *RowSet) UnlockIndex() { m.lookups.Unlock() }

// SetNewest makes row the newest version of its key, whose slot and old row Slot returned.
func (m *RowSet) SetNewest(slot, hash uint64, row, old1 uint32) {
	m.index.put(slot, hash, row)
	m.SetPrevious(row, old1)
}

// SetPrevious records what PreviousOf returns. Its calls are in the order of the rows.
func (m *RowSet) SetPrevious(row, old1 uint32) {
	if old1 != 0 {
		m.previous = append(append(m.previous, make([]uint32, int(row)-len(m.previous))...), old1)
	}
}

// PreviousOf returns the preceding version of a row plus one, or 0 if there is none.
func (m *RowSet) PreviousOf(row uint32) uint32 {
	if int(row) < len(m.previous) {
		return m.previous[row]
	}
	return 0
}

// HashKeys appends the hash of keys [from, k.Len()) to out.
func HashKeys(k *batch.Keys, from int, out []uint64) []uint64 {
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
