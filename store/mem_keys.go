package store

// The encoded keys of a MemRowSet, which a follower stores only when it needs them.
//
// A follower copies the leader's files instead of sorting its rows. If counters proves that its keys differ,
// and nobody reads them, it never needs the keys, which are a quarter of the memory of narrow rows. A leader
// stores them as they arrive, because its flush would otherwise block Apply to encode them.

import (
	"nyala/store/batch"
	"nyala/store/schema"
)

// HasKeys reports whether m stores the keys of its rows.
func (m *keyedRows) HasKeys() bool { return !m.keyless.Load() }

// AppendKeys encodes and returns the keys of the rows that are appended next. m must have its keys.
//
// If their memory must grow, it is doubled, so that each key is moved about once. final gets the size
// of the new keys, and may return a size to allocate at once, or 0.
func (m *keyedRows) AppendKeys(b *batch.Batch, final func(keyBytes int) int) *batch.Keys {
	m.lookups.Lock()
	defer m.lookups.Unlock()

	keyBytes := b.Rows * m.keys.Width
	if need := len(m.keys.Data) + keyBytes; cap(m.keys.Data) < need {
		m.growKeys(max(need, final(keyBytes)))
	}
	if m.indexed() {
		m.index.reserve(b.Rows)
	}

	m.keys.Append(b, 0, b.Rows)
	return m.KeysOf(m.rows, b.Rows)
}

// KeysOf returns a view of the keys of n consecutive rows. m must have its keys.
func (m *keyedRows) KeysOf(first uint32, n int) *batch.Keys { return part(m.keys, int(first), n) }

// growKeys moves fixed-width keys into a piece of at least this many bytes. Variable-width keys
// grow by append. The piece does not count towards the flush, so that all replicas are full together.
func (m *keyedRows) growKeys(bytes int) {
	old := m.piece
	m.piece, _ = m.pool.take((bytes + 7) / 8)
	data := batch.BytesOf(m.piece)
	m.keys.Data = data[:copy(data, m.keys.Data)]
	m.base += 8 * int64(len(m.piece)-len(old))
	m.pool.put(old)
}

// storeKeys encodes the keys of all rows, unless m has them. The caller holds turn, and updates the Budget.
func (m *keyedRows) storeKeys() {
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

// NeedKeys is StoreKeys for a caller that does not hold turn. If necessary, it calls withTurn, which must
// run a function while Apply is blocked, and account for the memory that it adds.
func (m *keyedRows) NeedKeys(withTurn func(grow func())) {
	if m.keyless.Load() {
		withTurn(m.storeKeys)
	}
}

// keyOf returns the key of a row, whether or not m stores its keys.
func (m *keyedRows) keyOf(row uint32, table *schema.Schema) []byte {
	if m.HasKeys() {
		return m.keys.At(int(row))
	}
	keys := batch.NewKeys(table)
	rows, at := m.Locate(row)
	keys.Append(rows, at, at+1)
	return keys.At(0)
}

// part returns a view of the n keys starting at base.
func part(k *batch.Keys, base, n int) *batch.Keys {
	if k.Width > 0 {
		return &batch.Keys{Width: k.Width, Data: k.Data[base*k.Width : (base+n)*k.Width]}
	}
	return &batch.Keys{Data: k.Data, Offsets: k.Offsets[base : base+n+1]}
}
