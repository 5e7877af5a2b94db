package mem

// Proves that keys are new without an index, if they contain a counter.

import (
	"bytes"

	"nyala/offsets/assert"
	"nyala/store/batch"
	"nyala/store/schema"
)

// keyCounters is the exact set of values that one integer column of the key has in a MemRowSet. A
// key whose value is not in the set is new, whatever wrote it. If the column is a sequence number
// or a Kafka offset, the set is a bitmap of a few bits per row, and an entry touches only a few
// cache lines of it. The index costs a hash and a cache miss per row, and is not built until a value
// repeats or a read needs it.
//
// A high-water mark would be simpler, but an entry mixes partitions that are read at different
// speeds, so its values are rarely above all stored ones.
type keyCounters struct {
	counter, group keyColumn // group has id 0 if there is none
	pages          map[counterRange]*counterPage
}

type keyColumn struct {
	position int
	id       schema.ColumnID
}

// counterRange identifies a page.
type counterRange struct{ group, page int64 }

type counterPage [1 << counterPageLog / 64]uint64

const (
	counterPageLog   = 12
	counterPageBytes = 1<<counterPageLog/8 + 48 // including its entry in the map
	// A set that is larger than the index has values that are too sparse for a counter.
	counterPagesMin    = 16
	counterBytesPerRow = 12
)

// newKeyCounters returns an empty set, or nil if the key has no integer column. The counter is the
// last one. If an int32 directly precedes it, as the partition precedes the offset, each of that
// column's values has its own counter.
func newKeyCounters(s *schema.Schema) *keyCounters {
	for i := len(s.Key) - 1; i >= 0; i-- {
		if kind := s.Columns[s.Key[i]].Type.Kind; kind != schema.Int64 && kind != schema.Int32 {
			continue
		}
		c := &keyCounters{counter: keyColumn{s.Key[i], s.Columns[s.Key[i]].ID}, pages: map[counterRange]*counterPage{}}
		if i > 0 && s.Columns[s.Key[i-1]].Type.Kind == schema.Int32 {
			c.group = keyColumn{s.Key[i-1], s.Columns[s.Key[i-1]].ID}
		}
		return c
	}
	return nil
}

// ProveNew reports whether the keys of b differ from each other and from all keys of m, without the
// index. If it returns true, b must be appended next. Otherwise the caller must call BuildIndex.
func (m *RowSet) ProveNew(b *batch.Batch) bool { return m.counters.add(b, int(m.Rows)+b.Rows) }

// ExcludeAbsent marks in skip the rows of b whose keys m certainly lacks, without the index.
func (m *RowSet) ExcludeAbsent(b *batch.Batch, skip []bool) { m.counters.exclude(b, skip) }

// CheckAbsent asserts that no row of m before end has a key whose lookup is skipped. It runs under
// assert.Invariants, and examines only the first stored keys. BuildIndex checks the others.
func (m *RowSet) CheckAbsent(key []byte, end uint32) {
	for row := range min(int(end), m.Keys.Len(), 32) {
		assert.That(!bytes.Equal(m.Keys.At(row), key), "store: the lookup of a key was skipped, but row %d has it", row)
	}
}

func (c *keyCounters) bytes() int64 {
	if c == nil {
		return 0
	}
	return int64(len(c.pages)) * counterPageBytes
}

// add adds the values of b, and reports whether all are new. rows is the size of the MemRowSet with
// b. After a failure the set is incomplete, and must be dropped.
func (c *keyCounters) add(b *batch.Batch, rows int) bool {
	return c != nil && c.visit(b, nil, counterPagesMin+rows*counterBytesPerRow/counterPageBytes)
}

// exclude marks in skip the rows of b whose values are not in the set.
func (c *keyCounters) exclude(b *batch.Batch, skip []bool) {
	if c != nil {
		c.visit(b, skip, 0)
	}
}

// visit is add if skip is nil, and otherwise exclude.
func (c *keyCounters) visit(b *batch.Batch, skip []bool, pagesMax int) bool {
	var groups []int32
	if c.group.id != 0 {
		groups = b.Find(c.group.position, c.group.id).Int32s()
	}
	values := b.Find(c.counter.position, c.counter.id)
	if values.Type.Layout() == schema.Fixed8 {
		return visitCounters(c, groups, values.Int64s(), skip, pagesMax)
	}
	return visitCounters(c, groups, values.Int32s(), skip, pagesMax)
}

// noCounters stands for a page that does not exist. It is never written.
var noCounters counterPage

// visitCounters is visit for the values of one type. groups is nil, or has the group of each value.
func visitCounters[T int32 | int64](c *keyCounters, groups []int32, values []T, skip []bool, pagesMax int) bool {
	// A lookup in the map would cost several times as much as the rest, so recent pages are cached.
	var recent [128]struct {
		counterRange
		bits *counterPage
	}
	for i, value := range values {
		at := counterRange{page: int64(value) >> counterPageLog}
		if groups != nil {
			at.group = int64(groups[i])
		}

		// Only add creates a missing page. It fails if that would need too many, because the values
		// are then too sparse for a counter.
		cached := &recent[uint64(at.page+at.group*5)%uint64(len(recent))]
		if cached.bits == nil || cached.counterRange != at {
			cached.counterRange = at
			cached.bits = c.pages[at]
			switch {
			case cached.bits != nil:
			case skip != nil:
				cached.bits = &noCounters
			case len(c.pages) >= pagesMax:
				return false
			default:
				cached.bits = new(counterPage)
				c.pages[at] = cached.bits
			}
		}

		// A value that repeats does not prove that its key repeats, but only the index can tell. So
		// add fails, and exclude leaves the row to a lookup.
		word := &cached.bits[uint64(value)/64%uint64(len(cached.bits))]
		bit := uint64(1) << (uint64(value) % 64)
		switch {
		case skip != nil:
			skip[i] = skip[i] || *word&bit == 0
		case *word&bit != 0:
			return false
		default:
			*word |= bit
		}
	}
	return true
}
