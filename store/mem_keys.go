package store

// The encoded keys of a MemRowSet, which a follower stores only when it needs them.
//
// A follower copies the leader's files instead of sorting its rows. If counters proves that its keys differ,
// and nobody reads them, it never needs the keys, which are a quarter of the memory of narrow rows. A leader
// stores them as they arrive, because its flush would otherwise block Apply to encode them.

import "nyala/store/batch"

// appendKeys encodes the keys of the rows that Apply is about to add, from an entry of this many bytes.
func (t *Tablet) appendKeys(b *batch.Batch, bytes int) *batch.Keys {
	m := t.mu.mem
	if t.wasLeader.Load() || t.mu.schema.VersionColumn() >= 0 { // delete markers refer to keys
		m.storeKeys()
	}
	if m.keyless.Load() {
		keys := &t.scratch.keys
		keys.Begin(t.mu.schema)
		keys.Append(b, 0, b.Rows)
		return keys
	}
	m.lookups.Lock()
	defer m.lookups.Unlock()
	if need := len(m.keys.Data) + b.Rows*m.keys.Width; cap(m.keys.Data) < need {
		t.makeRoomForKeys(need, b.Rows, bytes)
	}
	if m.indexed() {
		m.index.reserve(b.Rows)
	}
	m.keys.Append(b, 0, b.Rows)
	return part(m.keys, int(m.rows), b.Rows)
}

// makeRoomForKeys doubles the capacity, so that each key is moved about once. A large entry means a backlog
// that will fill the MemRowSet, so then it allocates the final size at once, if memory is plentiful.
func (t *Tablet) makeRoomForKeys(need, entryRows, entryBytes int) {
	m := t.mu.mem
	final := min(m.flushAt, t.manager.budget.Limit()) / int64(entryBytes) * int64(entryRows*m.keys.Width)
	if entryBytes >= queuedBytes && t.manager.budget.HasRoomFor(8*final) {
		need = max(need, int(final))
	}
	m.growKeys(need)
}

// growKeys moves fixed-width keys into a piece of at least this many bytes. Variable-width keys
// grow by append. The piece does not count towards the flush, so that all replicas are full together.
func (m *memRowSet) growKeys(bytes int) {
	old := m.piece
	m.piece, _ = m.pool.take((bytes + 7) / 8)
	data := batch.BytesOf(m.piece)
	m.keys.Data = data[:copy(data, m.keys.Data)]
	m.base += 8 * int64(len(m.piece)-len(old))
	m.pool.put(old)
}

// storeKeys encodes the keys of all rows, unless m has them. The caller holds turn, and updates the Budget.
func (m *memRowSet) storeKeys() {
	if !m.keyless.Load() || m.released {
		return
	}
	m.lookups.Lock()
	defer m.lookups.Unlock()
	if m.hint > 0 {
		m.growKeys(m.hint * m.keys.Width)
	}
	for _, b := range m.batches {
		m.keys.Append(b.rows, 0, b.rows.Rows)
	}
	m.keyless.Store(false)
}

// needKeys is storeKeys for a caller that does not hold turn.
func (t *Tablet) needKeys(m *memRowSet) {
	if m.keyless.Load() {
		t.withTurn(m.storeKeys)
	}
}

// withTurn calls grow while Apply is blocked, and charges the Budget for what it adds to a MemRowSet.
func (t *Tablet) withTurn(grow func()) {
	t.lockTurn()
	defer t.unlockTurn()
	before := t.mu.usage()
	grow()
	t.manager.budget.Add(t.mu.usage().Minus(before))
}

// keyOf returns the key of a row, whether or not f stores its keys.
func (f *frozenRowSet) keyOf(row uint32) []byte {
	if !f.keyless.Load() {
		return f.keys.At(int(row))
	}
	keys := batch.NewKeys(f.schema)
	at := f.cell(row)
	keys.Append(at.rows, at.row, at.row+1)
	return keys.At(0)
}
