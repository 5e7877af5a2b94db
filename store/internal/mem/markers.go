package mem

// The delete markers of a MemRowSet. Package store explains their purpose.

// AddMarker makes a row the newest delete marker of its key. It returns the row of the key's
// preceding marker plus one, or 0 if it has none.
func (m *RowSet) AddMarker(row uint32, hash uint64, at Timestamp) (old1 uint32) {
	index := &m.newestMarkers
	if index.slots == nil {
		*index = newKeyIndex(0, nil)
	}
	index.reserve(1)
	slot, old1 := index.find(m.Keys, hash, m.Keys.At(int(row)))
	index.put(slot, hash, row)
	m.MarkerTimes.Set(row, at)
	return old1
}

// FindMarker returns the row of a key's newest marker plus one, or 0 if it has none that counts.
func (m *RowSet) FindMarker(hash uint64, key []byte, horizon Timestamp) uint32 {
	if index := &m.newestMarkers; index.slots != nil {
		if _, row1 := index.find(m.Keys, hash, key); row1 != 0 && m.MarkerTimes.At(row1-1) > horizon {
			return row1
		}
	}
	return 0
}
