package fastpath

// What a Planner remembers.

import "sync"

const (
	memoryBytesMax = 32 << 20
	entryBytes     = 256 // what is counted for an entry besides its key and its value
)

// memory has immutable values. When it is full, it forgets all of them, because each is cheap to get again.
type memory struct {
	mu struct {
		sync.Mutex
		values map[string]any
		bytes  int // includes the values that have been replaced
	}
}

// get returns nil for a key that it lacks.
func (m *memory) get(key string) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.values[key]
}

func (m *memory) put(key string, value any, bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	bytes += len(key) + entryBytes
	if m.mu.values == nil || m.mu.bytes+bytes > memoryBytesMax {
		m.mu.values, m.mu.bytes = map[string]any{}, 0
	}
	m.mu.values[key] = value
	m.mu.bytes += bytes
}

// remembered returns the value of a key, which it obtains if necessary. It remembers no error.
func remembered[V any](m *memory, key string, obtain func() (_ V, bytes int, _ error)) (V, error) {
	if value, ok := m.get(key).(V); ok {
		return value, nil
	}
	value, bytes, err := obtain()
	if err == nil {
		m.put(key, value, bytes)
	}
	return value, err
}
