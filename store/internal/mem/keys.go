package mem

// The encoded keys of a MemRowSet, which a follower stores only when it needs them.
//
// A follower copies the leader's files instead of sorting its rows. If keyCounters prove that its keys differ,
// and nobody reads them, it never needs the keys, which are a quarter of the memory of narrow rows. A leader
// stores them as they arrive, because its flush would otherwise block Apply to encode them.

import (
	"nyala/store/batch"
	"nyala/store/schema"
)

// HasKeys reports whether m stores the keys of its rows.
func (m *RowSet) HasKeys() bool { return !m.keyless.Load() }

// AppendKeys encodes and returns the keys of the rows that are appended next. m must have its keys.
//
// If their memory must grow, it is doubled, so that each key is moved about once. final gets the size
// of the new keys, and may return a size to allocate at once, or 0.
func (m *RowSet) AppendKeys(b *batch.Batch, final func(keyBytes int) int) *batch.Keys {
	m.lookups.Lock()
	defer m.lookups.Unlock()

	keyBytes := b.Rows * m.Keys.Width
	if need := len(m.Keys.Data) + keyBytes; cap(m.Keys.Data) < need {
		m.growKeys(max(need, final(keyBytes)))
	}
	if m.Indexed() {
		m.index.reserve(b.Rows)
	}

	m.Keys.Append(b, 0, b.Rows)
	return m.KeysOf(m.Rows, b.Rows)
}

// KeysOf returns a view of the keys of n consecutive rows. m must have its keys.
func (m *RowSet) KeysOf(first uint32, n int) *batch.Keys { return part(m.Keys, int(first), n) }

// StoreKeys encodes the keys of all rows, unless m has them. The caller holds turn, and updates the Budget.
func (m *RowSet) StoreKeys() {
	if !m.keyless.Load() || m.released {
		return
	}
	m.lookups.Lock()
	defer m.lookups.Unlock()
	if m.hint > 0 {
		m.growKeys(m.hint * m.Keys.Width)
	}
	for _, b := range m.Batches {
		m.Keys.Append(b.Rows, 0, b.Rows.Rows)
	}
	m.keyless.Store(false)
}

// NeedKeys is StoreKeys for a caller that does not hold turn. If necessary, it calls withTurn, which must
// run a function while Apply is blocked, and account for the memory that it adds.
func (m *RowSet) NeedKeys(withTurn func(grow func())) {
	if m.keyless.Load() {
		withTurn(m.StoreKeys)
	}
}

// KeyOf returns the key of a row, whether or not m stores its keys.
func (m *RowSet) KeyOf(row uint32, table *schema.Schema) []byte {
	if m.HasKeys() {
		return m.Keys.At(int(row))
	}
	keys := batch.NewKeys(table)
	rows, at := m.Locate(row)
	keys.Append(rows, at, at+1)
	return keys.At(0)
}

// growKeys moves fixed-width keys into a piece of at least this many bytes. Variable-width keys
// grow by append. The piece does not count towards the flush, so that all replicas are full together.
func (m *RowSet) growKeys(bytes int) {
	old := m.piece
	m.piece, _ = m.pool.take((bytes + 7) / 8)
	data := batch.BytesOf(m.piece)
	m.Keys.Data = data[:copy(data, m.Keys.Data)]
	m.base += 8 * int64(len(m.piece)-len(old))
	m.pool.put(old)
}

// part returns a view of the n keys starting at base.
func part(k *batch.Keys, base, n int) *batch.Keys {
	if k.Width > 0 {
		return &batch.Keys{Width: k.Width, Data: k.Data[base*k.Width : (base+n)*k.Width]}
	}
	return &batch.Keys{Data: k.Data, Offsets: k.Offsets[base : base+n+1]}
}
